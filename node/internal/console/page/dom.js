// Elements, and how the page takes up new ones without losing focus, scroll or selection.

const svg = new Set(['svg', 'g', 'path', 'line', 'circle', 'text', 'title'])

// h makes an element. Properties that begin with "on" are event handlers; null and false
// leave an attribute out.
export function h(tag, props, ...children) {
  const el = svg.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag)
  for (const [name, value] of Object.entries(props ?? {})) {
    if (name.startsWith('on')) {
      el[name] = value
      el.handlers = [...(el.handlers ?? []), name]
    } else if (value != null && value !== false) {
      el.setAttribute(name, value === true ? '' : value)
    }
  }
  el.append(...children.flat(Infinity).filter(c => c != null && c !== false && c !== ''))
  return el
}

// morph makes the live element like a new one. Children with a data-key are recognised by it.
// What is below data-keep belongs to others, and what is below data-static stays as it was first made.
export function morph(live, next) {
  if (live.nodeName !== next.nodeName) return live.replaceWith(next)
  if (live.nodeType === Node.TEXT_NODE) {
    if (live.data !== next.data) live.data = next.data
    return
  }
  for (const { name } of [...live.attributes]) {
    if (!next.hasAttribute(name) && name !== 'open') live.removeAttribute(name)
  }
  for (const { name, value } of next.attributes) {
    if (live.getAttribute(name) !== value) live.setAttribute(name, value)
  }
  for (const name of new Set([...(live.handlers ?? []), ...(next.handlers ?? [])])) live[name] = next[name]
  live.handlers = next.handlers
  if (live !== document.activeElement && 'value' in live && next.hasAttribute('value')) live.value = next.getAttribute('value')
  if (live.type === 'checkbox') live.checked = next.checked
  if (!next.dataset?.keep && !next.hasAttribute('data-static')) morphChildren(live, next)
}

function morphChildren(live, next) {
  const keyed = new Map()
  for (const child of live.children) if (child.dataset.key) keyed.set(child.dataset.key, child)
  let at = live.firstChild
  for (const child of [...next.childNodes]) {
    const key = child.dataset?.key
    const same = key ? keyed.get(key) : at?.dataset?.key ? null : at
    if (!same || same.nodeName !== child.nodeName) {
      live.insertBefore(child, at)
      continue
    }
    if (same === at) at = at.nextSibling
    else live.insertBefore(same, at)
    morph(same, child)
  }
  while (at) {
    const after = at.nextSibling
    at.remove()
    at = after
  }
}

export function fill(el, ...children) {
  const next = el.cloneNode(false)
  next.append(...children.flat(Infinity).filter(Boolean))
  morph(el, next)
}
