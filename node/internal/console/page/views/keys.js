import { h } from '../dom.js'
import { one, run, sound } from '../api.js'
import { table } from '../table.js'
import { bytes, count, plural, span, text } from '../format.js'
import { refresh } from '../update.js'

const page = 100 // keys at a time
let more = page

// The address is #/keys/DB/PATTERN, or #/keys/DB/PATTERN/KEY to look at one.
async function load([db = '0', pattern = '*', key]) {
  if (key !== undefined) return { db, pattern, key, ...await look(key, +db) }
  let cursor = '0', found = []
  for (let turn = 0; turn < 20; turn++) { // a pattern that few keys match goes on with the next click
    const [next, some] = sound((await run([['SCAN', cursor, 'MATCH', pattern || '*', 'COUNT', '5000']], +db))[0])
    found.push(...some)
    cursor = next
    if (cursor === '0' || found.length >= more) break
  }
  const ended = cursor === '0' && found.length <= more
  found = [...new Set(found)].sort((a, b) => text(a) < text(b) ? -1 : 1).slice(0, more)
  const facts = await run(found.flatMap(k => [['TYPE', k], ['PTTL', k], ['MEMORY', 'USAGE', k]]), +db)
  const rows = found.map((k, i) => ({ key: k, type: facts[3 * i], ttl: facts[3 * i + 1], size: facts[3 * i + 2] }))
  return { db, pattern, rows, ended, databases: await databases() }
}

async function databases() {
  const info = await one('INFO', 'keyspace').catch(() => '')
  return [...info.matchAll(/db(\d+):keys=(\d+)/g)].map(([, db, keys]) => ({ db, keys: +keys }))
}

const beginnings = {
  string: key => [['STRLEN', key], ['GETRANGE', key, '0', '4095']],
  list: key => [['LLEN', key], ['LRANGE', key, '0', '49']],
  hash: key => [['HLEN', key], ['HSCAN', key, '0', 'COUNT', '50']],
  set: key => [['SCARD', key], ['SSCAN', key, '0', 'COUNT', '50']],
  zset: key => [['ZCARD', key], ['ZRANGE', key, '0', '49', 'WITHSCORES']],
  stream: key => [['XLEN', key], ['XRANGE', key, '-', '+', 'COUNT', '20']],
}

async function look(key, db) {
  const [type, ttl, size] = await run([['TYPE', key], ['PTTL', key], ['MEMORY', 'USAGE', key]], db)
  sound(type)
  if (!beginnings[type]) return { type }
  const [length, value] = await run(beginnings[type](key), db)
  return { type, ttl, size, length, value: sound(value) }
}

const to = (...parts) => '#/keys/' + parts.map(encodeURIComponent).join('/')
const expiry = ttl => ttl > 0 ? `in ${span(ttl / 1000)}` : 'never'
const known = v => v?.error ? '–' : v

function render(data) {
  return data.key === undefined ? list(data) : one_(data)
}

function list({ db, pattern, rows, ended, databases }) {
  return [
    h('form', {
      class: 'filter', role: 'search',
      onsubmit: event => {
        event.preventDefault()
        more = page
        const next = to(event.target.db.value, event.target.pattern.value || '*')
        next === location.hash ? refresh() : location.hash = next
      },
    },
    h('label', {}, 'Pattern', h('input', { name: 'pattern', value: pattern, placeholder: '*', spellcheck: 'false', autocapitalize: 'none' })),
    h('label', {}, 'Database', h('select', { name: 'db' },
      (databases.some(d => d.db === db) ? databases : [{ db, keys: 0 }, ...databases]).map(d =>
        h('option', { value: d.db, selected: d.db === db }, `${d.db}: ${plural(d.keys, 'key')}`)))),
    h('button', { class: 'main' }, 'Find')),
    table('Keys', [
      { head: 'Key', cell: r => h('code', {}, text(r.key)) },
      { head: 'Type', cell: r => known(r.type) },
      { head: 'Size', number: true, cell: r => bytes(known(r.size) === '–' ? null : r.size) },
      { head: 'Expires', cell: r => expiry(r.ttl) },
    ], rows, { key: r => text(r.key), href: r => r.key.base64 == null && to(db, pattern, r.key), empty: 'No keys match.' }),
    !ended && h('p', {}, h('button', {
      type: 'button', onclick: () => {
        more += page
        refresh()
      },
    }, 'More keys')),
  ]
}

function one_({ db, pattern, key, type, ttl, size, length, value }) {
  return [
    h('p', {}, h('a', { href: to(db, pattern) }, '← All keys')),
    h('h2', { class: 'wrap' }, h('code', {}, key)),
    value == null ? h('p', { class: 'dim' }, type === 'none' ? 'This key no longer exists.' : `The console cannot show keys of type ${type}.`) : [
      h('dl', { class: 'facts' }, [['Type', type], ['Length', count(length)], ['Size', bytes(known(size) === '–' ? null : size)], ['Expires', expiry(ttl)]]
        .map(([name, v]) => h('div', {}, h('dt', {}, name), h('dd', {}, v)))),
      shown(type, value, length)],
  ]
}

function shown(type, value, length) {
  const all = { string: () => [[null, value]], list: () => value.map((v, i) => [i, v]), set: () => value[1].map(v => [null, v]), zset: () => value.map(([m, s]) => [s, m]),
    hash: () => pairs(value[1]), stream: () => value.map(([id, fields]) => [id, fields.map((f, i) => text(f) + (i % 2 ? '\n' : ' = ')).join('').trim()]) }
  const rows = all[type]()
  const cut = type === 'string' ? length > 4096 : length > rows.length
  return [
    cut && h('p', { class: 'dim' }, type === 'string' ? 'The first 4 KB:' : `The first ${rows.length}:`),
    h('div', { class: 'values', tabindex: '0', role: 'region', 'aria-label': 'Value' }, rows.map(([name, v]) =>
      h('div', {}, name != null && h('span', { class: 'dim' }, text(name)), h('pre', {}, text(v))))),
  ]
}

const pairs = flat => Array.isArray(flat[0]) ? flat : flat.flatMap((v, i) => i % 2 ? [] : [[v, flat[i + 1]]])

export default { title: 'Keys', every: 0, load, render }
