// The page that is shown. It is in the address after `#`, so that the console works below any path.

import { segmentOf } from '../../api/address.ts'
import type { Bytes } from '../../api/schemas/common.ts'
import { nameOf } from '../text/bytes.ts'
import { Store } from './store.ts'

export type Route = {
  /** `#/streams/orders/groups/billing` has four. Null: the address is malformed. */
  readonly segments: readonly Bytes[] | null
  readonly path: string
  readonly parameters: URLSearchParams
}

function current(): Route {
  const [path = '', search = ''] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s)
  const parameters = new URLSearchParams(search)
  try {
    return { path, parameters, segments: path.split('/').filter(Boolean).map(nameOf) }
  } catch {
    return { path, parameters, segments: null }
  }
}

export const route = new Store(current())
addEventListener('hashchange', () => route.set(current()))

export const streamPath = (key: Bytes): string => `streams/${segmentOf(key)}`
export const queuePath = (key: Bytes): string => `queues/${segmentOf(key)}`
export const listPath = (key: Bytes): string => `lists/${segmentOf(key)}`
export const groupPath = (key: Bytes, group: Bytes): string =>
  `${streamPath(key)}/groups/${segmentOf(group)}`

/** A path with those of the parameters that have a value. */
export function pathWith(path: string, values: Readonly<Record<string, string | null>>): string {
  const search = new URLSearchParams(
    Object.entries(values).flatMap(([name, value]) => (value ? [[name, value]] : [])),
  )
  return search.size === 0 ? path : `${path}?${search}`
}

export function go(path: string): void {
  location.hash = `#/${path}`
}

/** Changes parameters of the page, without a new step in the browser's history. Null removes one. */
export function setParameters(changes: Readonly<Record<string, string | null>>): void {
  const { path, parameters } = route.value
  const values = { ...Object.fromEntries(parameters), ...changes }
  history.replaceState(null, '', `#/${pathWith(path, values)}`)
  route.set(current())
}
