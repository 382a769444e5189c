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

// text shows a string of the server, also one that is not UTF-8.
export function text(v) {
  if (v == null) return '(nil)'
  if (v.base64 == null) return String(v)
  return [...atob(v.base64)].map(c => c >= ' ' && c <= '~' ? c : '\\x' + c.charCodeAt(0).toString(16).padStart(2, '0')).join('')
}
