// The address, #/view/argument?name=value. It holds all that decides what a view shows.

/** @typedef {Record<string, string | number | null | undefined>} Params Empty values are left out. */

function split() {
  const [path, ...query] = location.hash.split('?')
  return { path, params: new URLSearchParams(query.join('?')) }
}

/** Returns the view's name and its arguments, or null if the address cannot be decoded. */
export function route() {
  try {
    const [name, ...args] = split().path.replace(/^#\/?/, '').split('/').map(decodeURIComponent)
    return { name, args }
  } catch {
    return null
  }
}

/** @param {string} name */
export const param = name => split().params.get(name) ?? ''

/** @param {Params} params */
function query(params) {
  const given = Object.entries(params).filter(([, value]) => value != null && value !== '')
  return given.length ? `?${new URLSearchParams(given.map(([name, value]) => [name, `${value}`]))}` : ''
}

/**
 * @param {(string | number)[]} parts
 * @param {Params} [params]
 */
export const address = (parts, params = {}) => `#/${parts.map(encodeURIComponent).join('/')}${query(params)}`

/**
 * Returns the current address with other values for some parameters.
 * @param {Params} change
 */
export function withParams(change) {
  const { path, params } = split()
  return (path || '#/') + query({ ...Object.fromEntries(params), ...change })
}

/**
 * Records a change that the view has already made. It adds nothing to the browser's history.
 * @param {Params} change
 */
export const setParams = change => history.replaceState(null, '', withParams(change))
