// Keeps entries in the cache from holding more memory than they need.

import type { Entry } from '../raft/message.ts'

const NO_DATA = Buffer.alloc(0)

/**
 * Copies the data of entries that are small views of large buffers, such as a socket's read buffer.
 *
 * The copies of one call share one buffer. Data that fills at least half of its buffer stays where it is, alone or
 * together with the other entries.
 */
export function ownedEntries(entries: readonly Entry[]): readonly Entry[] {
  let bytes = 0
  let isAnyLoose = false
  for (const entry of entries) {
    if (!isLoose(entry.data)) continue
    bytes += entry.data.length
    isAnyLoose = true
  }
  if (!isAnyLoose || fillOneBuffer(entries, bytes)) return entries
  const owner = Buffer.allocUnsafeSlow(bytes)
  let at = 0
  return entries.map(entry => {
    if (!isLoose(entry.data)) return entry
    // Not a spread, whose result has another shape in V8 than all other entries.
    const { term, index, kind } = entry
    if (entry.data.length === 0) return { term, index, kind, data: NO_DATA }
    owner.set(entry.data, at)
    const data = owner.subarray(at, at + entry.data.length)
    at += entry.data.length
    return { term, index, kind, data }
  })
}

function fillOneBuffer(entries: readonly Entry[], bytes: number): boolean {
  const { buffer } = (entries[0] as Entry).data
  return buffer.byteLength <= 2 * bytes && entries.every(({ data }) => data.buffer === buffer)
}

/** Whether the data's buffer is more than twice as large as the data. */
function isLoose(data: Uint8Array): boolean {
  return data.buffer.byteLength > 2 * data.length && data !== NO_DATA
}
