// Numbers, times and bytes as people read them.

const number = new Intl.NumberFormat('en', { maximumFractionDigits: 1 })

export const count = n => n == null ? '–' : number.format(n)

export function bytes(n) {
  if (n == null) return '–'
  const units = ['B', 'KB', 'MB', 'GB', 'TB']
  let i = 0
  while (n >= 1000 && i < units.length - 1) {
    n /= 1024
    i++
  }
  return `${n < 10 && i > 0 ? n.toFixed(1) : Math.round(n)} ${units[i]}`
}

// span writes seconds with one unit.
export function span(s) {
  if (s == null) return '–'
  if (s < 1) return `${Math.round(s * 1000)} ms`
  for (const [unit, size, until] of [['s', 1, 120], ['min', 60, 7200], ['h', 3600, 172800]]) {
    if (s < until) return `${Math.round(s / size)} ${unit}`
  }
  return `${Math.round(s / 86400)} days`
}

// ago writes how long a Unix time is past, or what there is to say without one.
export const ago = (at, none = 'never') => at ? (Date.now() / 1000 - at < 2 ? 'just now' : `${span(Math.max(0, Date.now() / 1000 - at))} ago`) : none

export const micros = us => us < 1000 ? `${Math.round(us)} µs` : us < 1e6 ? `${number.format(us / 1000)} ms` : `${number.format(us / 1e6)} s`

export const plural = (n, one, many = one + 's') => `${count(n)} ${n === 1 ? one : many}`

// The words that the server's messages start with. Any other may be a name, which keeps its case.
const opening = /^(a|all|an|another|cannot|command|count|database|invalid|its?|name|new|no|only|other|removing|the|there|these|this|unknown|your?) /

/**
 * Makes a sentence of a message of the server, without its code.
 * @param {string} message
 */
export function sentence(message) {
  const text = message.replace(/^(ERR|NOPERM|WRONGPASS|NOAUTH|DENIED|LOADING|MASTERDOWN) /, '')
  return text.replace(opening, word => word[0].toUpperCase() + word.slice(1)) + (/[.!?]$/.test(text) ? '' : '.')
}
