// The server's strings, which may have any bytes.

/** @typedef {string | {base64: string}} Word It is a string if it is UTF-8. */

/** @param {Word} word */
export const toBytes = word => typeof word === 'string' ? new TextEncoder().encode(word) : Uint8Array.from(atob(word.base64), c => c.charCodeAt(0))

/**
 * @param {Uint8Array} bytes
 * @returns {Word}
 */
export function toWord(bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return { base64: btoa(Array.from(bytes, b => String.fromCharCode(b)).join('')) }
  }
}

/** @param {number} byte */
const digits = byte => byte.toString(16).padStart(2, '0')

/** @param {string} text */
export const hex = text => Array.from(toBytes(text), digits).join('')

/** @param {Word} word */
const escapeBytes = word => Array.from(toBytes(word), b => b >= 0x20 && b < 0x7f ? String.fromCharCode(b) : `\\x${digits(b)}`).join('')

/**
 * Returns a word for display, with \xNN for control characters, and for all that is not ASCII unless it is UTF-8.
 * @param {Word} word
 */
export const printable = word => typeof word === 'string' ? word.replace(/[^\P{Cc}\t\n\r]/gu, escapeBytes) : escapeBytes(word)

/**
 * Returns the word that a text with \xNN stands for.
 * @param {string} text
 */
export function parseEscapes(text) {
  const parts = text.split(/(?<!\\)\\x([0-9a-f]{2})/i)
  return toWord(Uint8Array.from(parts.flatMap((part, i) => i % 2 ? [parseInt(part, 16)] : [...toBytes(part)])))
}
