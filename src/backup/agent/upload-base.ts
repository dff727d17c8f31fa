// Copies a snapshot from a node into the store.

import { createHash } from 'node:crypto'
import type { Random } from '../../base/random.ts'
import type { ShardId } from '../../base/types.ts'
import type { Catalog } from '../store/catalog.ts'
import { type Base, compress, OBJECT_BYTES, partName } from '../store/format.ts'
import type { Nodes, OpenBase } from './nodes.ts'

const TAG_BYTES = 4

/** @param after a base that this one replaces. Retention relies on their order in time, also if a clock goes back */
export async function uploadBase(
  { catalog, nodes, random }: { catalog: Catalog; nodes: Nodes; random: Random },
  shard: ShardId,
  open: OpenBase,
  after: Base | null,
): Promise<Base> {
  const { index, term, bytes } = open
  const time = Math.max(open.time, (after?.time ?? 0) + 1)
  const tag = Buffer.from(random.bytes(TAG_BYTES)).toString('hex')
  const whole = createHash('sha256')
  const names: string[] = []
  let storedBytes = 0
  let rest: Buffer = Buffer.alloc(0)
  const release = bytes > OBJECT_BYTES ? nodes.keepOpen(shard, open) : null
  try {
    for (let offset = 0; offset < bytes; offset += OBJECT_BYTES) {
      const part = Buffer.allocUnsafe(Math.min(OBJECT_BYTES, bytes - offset))
      for (let at = 0; at < part.length;) {
        if (rest.length === 0) rest = await nodes.state(shard, open, offset + at)
        const copied = rest.copy(part, at)
        rest = rest.subarray(copied)
        at += copied
      }
      whole.update(part)
      const stored = compress(part)
      const name = partName(shard, { time, tag, index }, names.length)
      names.push(name)
      await catalog.create(name, stored)
      storedBytes += stored.length
    }
  } catch (error) {
    // Retention removes what is left.
    await Promise.allSettled(names.map(name => catalog.remove(name)))
    throw error
  } finally {
    release?.()
  }
  return { index, term, time, tag, bytes, storedBytes, sha256: whole.digest('hex') }
}
