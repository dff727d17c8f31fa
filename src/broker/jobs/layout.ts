// The streams of a queue: the one with its name, or its partitions.

import { crc32 } from '@node-rs/crc32'
import { entryIn, partitionKeysOf, splitEntry } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import {
  latin1Of,
  type QueueSettings,
  storedSettingsIn,
} from '../../machine/stream/jobs/queue-settings.ts'

/** `trustedUntil` is monotonic. */
export type KnownLayout = { readonly layout: Layout; trustedUntil: Ms }

export class Layout {
  readonly name: string
  /** 0: a plain queue. */
  readonly partitions: number
  readonly keys: readonly string[]
  /** As XJOB PARTITIONS returns them. */
  readonly settingsText: string
  /** False: the partitions exist, but their list was deleted. */
  readonly isListed: boolean

  constructor(name: string, partitions = 0, settingsText = '', isListed = true) {
    this.isListed = isListed
    this.name = name
    this.partitions = partitions
    this.settingsText = settingsText
    this.keys =
      partitions === 0
        ? [name]
        : partitionKeysOf(latin1Of(name), partitions).map(
            key => name + key.slice(key.lastIndexOf(':')),
          )
  }

  /** What Configure has set for all partitions. */
  get settings(): QueueSettings {
    return storedSettingsIn(this.settingsText)
  }

  /** Where the jobs with this tenant, order, id or name of a schedule go. */
  indexOf(word: string | Uint8Array): number {
    return this.partitions <= 1 ? 0 : crc32(Buffer.from(word)) % this.partitions
  }

  /** An entry or a cursor of stream `index`, as callers see it. */
  qualify(index: number, entry: string): string {
    return entryIn(this.partitions === 0 ? null : index, entry)
  }

  /** The reverse of `qualify`. A plain queue is asked for entry 0, since it may turn out to have partitions. */
  resolve(text: string): { index: number; entry: string } | ErrorReply {
    const { index, entry } = splitEntry(text)
    if (this.partitions === 0) return { index: 0, entry: index === null ? entry : '0' }
    return index !== null && index < this.partitions
      ? { index, entry }
      : fail(`ERR in this queue, an entry or a page token ends with @0 to @${this.partitions - 1}`)
  }
}
