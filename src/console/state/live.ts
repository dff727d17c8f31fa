// The overview and the map as the node pushes them, and whether the node still answers.

import { addressOf } from '../../api/address.ts'
import type { Events } from '../../api/operations.ts'
import type { Topology } from '../../api/schemas/cluster.ts'
import type { Overview } from '../../api/schemas/overview.ts'
import { eventsIn, pause, piecesOf } from './events.ts'
import { asRequestError, call } from './request.ts'
import { type Resource, refreshAll } from './resource.ts'
import { Store } from './store.ts'
import { isVisible, mayStream } from './tabs.ts'

/** The node sends an overview every two seconds. */
const SILENCE_MS = 7_000
const POLL_MS = 2_000
/** A proxy answers so if the node does not. */
const GATEWAY_STATUSES = [502, 504]

export const overview = new Store<Resource<Overview>>({ data: null, error: null })
export const topology = new Store<Topology | null>(null)
/** When the node last answered, in Unix ms; null while it answers. */
export const lostAt = new Store<number | null>(null)

let heardAt = Date.now()

/** Follows the cluster while the tab is visible. @returns a function that ends this, and forgets the data */
export function followCluster(): () => void {
  let run = new AbortController()
  const restart = () => {
    run.abort()
    run = new AbortController()
    if (isVisible.value) void follow(run.signal)
  }
  const subscriptions = [isVisible, mayStream].map(store => store.subscribe(restart))
  restart()
  return () => {
    run.abort()
    for (const unsubscribe of subscriptions) unsubscribe()
    overview.set({ data: null, error: null })
    topology.set(null)
    lostAt.set(null)
  }
}

async function follow(signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const isAnswered = await poll(signal)
    // If the stream fails, the next request tells why.
    if (isAnswered && mayStream.value) await listen(signal).catch(() => {})
    await pause(POLL_MS, signal)
  }
}

async function poll(signal: AbortSignal): Promise<boolean> {
  try {
    const limited = { signal: AbortSignal.any([signal, AbortSignal.timeout(SILENCE_MS)]) }
    onOverview(await call('getOverview', {}, limited))
    // Only a user who may see the map has been sent one.
    if (!mayStream.value && topology.value !== null)
      topology.set(await call('getTopology', {}, limited))
    return true
  } catch (thrown) {
    if (signal.aborted) return false
    const error = asRequestError(thrown)
    overview.set({ data: error.isPassing ? overview.value.data : null, error })
    lostAt.set(error.status === 0 || GATEWAY_STATUSES.includes(error.status) ? heardAt : null)
    return false
  }
}

async function listen(signal: AbortSignal): Promise<void> {
  const pieces = piecesOf(addressOf('watchCluster', {}), signal, SILENCE_MS)
  for await (const event of eventsIn<Events<'watchCluster'>>(pieces)) {
    if (event.name === 'overview') onOverview(event.data)
    if (event.name !== 'topology') continue
    if (topology.value !== null) refreshAll()
    topology.set(event.data)
  }
}

function onOverview(data: Overview): void {
  heardAt = Date.now()
  overview.set({ data, error: null })
  if (lostAt.value !== null) refreshAll()
  lostAt.set(null)
}
