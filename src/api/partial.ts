// Reads the partitions of a queue that answer while a shard is down. The HTTP server and `slotcast ctl` both use it.

import { onParts, type Part, Parts } from './parts.ts'
import { type Arg, bufferOf, type Run } from './value.ts'

export type PartialPorts = {
  readonly read: Run
  /** Whether `error` says that a leader could not answer. */
  isUnavailable(error: unknown): boolean
  /** Null: the user may not see the map. */
  shardOf(key: Buffer): number | null
  /** The number of partitions in a report, for which the shard of the name need not answer. */
  partitionsOf(name: Buffer): Promise<number | undefined>
}

export type MissingPartition = { readonly index: number; readonly shard: number | null }

/** The shards of all streams that the read needs are down. */
export class ShardsDown extends Error {}

export function missingNames(missing: readonly MissingPartition[]): string[] {
  return missing.map(({ index }) => `partition ${index}`)
}

/** Such as `no answer from shard 2, with partitions 3, 4`. */
export function missingText(missing: readonly MissingPartition[]): string {
  const list = (noun: string, numbers: readonly number[]): string =>
    `${noun}${numbers.length === 1 ? '' : 's'} ${numbers.join(', ')}`
  const shards = [...new Set(missing.flatMap(({ shard }) => shard ?? []))].sort((a, b) => a - b)
  const partitions = list(
    'partition',
    missing.map(({ index }) => index),
  )
  return `no answer from ${shards.length === 0 ? '' : `${list('shard', shards)}, with `}${partitions}`
}

/**
 * Runs `read` on a stream, or on each partition that answers.
 *
 * @throws ShardsDown if none does
 */
export async function readAnswering<T>(
  ports: PartialPorts,
  name: Arg,
  read: (part: Part, parts: Parts) => Promise<T>,
): Promise<{ parts: Parts; found: T[]; missing: MissingPartition[] }> {
  /** @param down a shard that is not waited for again */
  const readAll = async (parts: Parts, down: number | null = null) => {
    const missing: MissingPartition[] = []
    const answers = await parts.each(async part => {
      const shard = ports.shardOf(part.key)
      try {
        if (down === null || shard !== down) return [await read(part, parts)]
      } catch (error) {
        if (part.index === null || !ports.isUnavailable(error)) throw error
      }
      missing.push({ index: Number(part.index), shard })
      return []
    })
    missing.sort((a, b) => a.index - b.index)
    if (missing.length > 0 && missing.length === parts.count)
      throw new ShardsDown(missingText(missing))
    return { parts, found: answers.flat(1) as T[], missing }
  }
  try {
    return await onParts(ports.read, name, readAll)
  } catch (error) {
    if (error instanceof ShardsDown || !ports.isUnavailable(error)) throw error
    const shard = ports.shardOf(bufferOf(name))
    const count = await ports.partitionsOf(bufferOf(name)).catch(() => 0)
    if (count) return readAll(new Parts(name, count), shard)
    if (shard === null) throw error
    throw new ShardsDown(`no answer from shard ${shard}, which has the stream`, { cause: error })
  }
}
