// Which tab may keep connections open.
//
// A browser opens six connections to a host, for all of its tabs. So only the visible tab that was used last follows
// event streams. Other visible tabs ask at intervals, and hidden ones do nothing.

import { Store } from './store.ts'

/** The time of a tab's claim; null: the tab has given its turn up. */
type Message = number | null

export const isVisible = new Store(false)
export const mayStream = new Store(false)

const channel = new BroadcastChannel('slotcast-console')
let claimedAt = 0

function claim(): void {
  if (!isVisible.value || mayStream.value) return
  // The fraction decides between tabs that claim in the same ms.
  claimedAt = Date.now() + Math.random()
  mayStream.set(true)
  channel.postMessage(claimedAt satisfies Message)
}

function release(): void {
  if (mayStream.value) channel.postMessage(null satisfies Message)
  mayStream.set(false)
}

function updateVisibility(): void {
  isVisible.set(document.visibilityState === 'visible')
  if (isVisible.value) claim()
  else release()
}

channel.onmessage = ({ data }: MessageEvent<Message>) => {
  if (data === null) claim()
  else if (data > claimedAt) mayStream.set(false)
}
document.addEventListener('visibilitychange', updateVisibility)
addEventListener('focus', claim)
addEventListener('pagehide', release)
updateVisibility()
