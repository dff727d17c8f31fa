// The names within a partitioned queue (docs/reference/partitions.md). Names and keys are latin1 text.
//
//   key   := queue:index{of<count>.<suffix>}
//   entry := its name within the partition, @, index
//
// The count is part of each key, so a client that remembers a deleted queue cannot add to one with another count.

import { SLOT_COUNT, slotOf, slotOfKey } from './slot.ts'

/** Each backlog keeps up to 8 MiB in memory. */
export const PARTITIONS_MAX = 64
export const PARTITIONED_NAME_BYTES_MAX = 1024

const SUFFIX_BYTES = 4
const LETTERS = 26
const KEY = /^([^{}]+):(\d\d?)\{of(\d\d?)\.[a-z]{4}\}/

export type Partition = { readonly queue: string; readonly index: number; readonly count: number }

/** For each slot, the first suffix that is in it. */
let suffixes: string[] | null = null

function spell(number: number, letters: Buffer): Buffer {
  for (let i = 0, rest = number; i < SUFFIX_BYTES; i += 1, rest = Math.floor(rest / LETTERS))
    letters[i] = 0x61 + (rest % LETTERS)
  return letters
}

function suffixIn(slot: number): string {
  if (suffixes === null) {
    const letters = Buffer.alloc(SUFFIX_BYTES)
    suffixes = new Array<string>(SLOT_COUNT).fill('')
    for (let number = 0, left = SLOT_COUNT; left > 0; number += 1) {
      const found = slotOf(spell(number, letters))
      if (suffixes[found] !== '') continue
      suffixes[found] = letters.latin1Slice()
      left -= 1
    }
  }
  return suffixes[slot] as string
}

/** A CRC is linear, so the prefix `of<count>.` shifts the slots of all suffixes alike. */
const SHIFTS = Array.from({ length: PARTITIONS_MAX + 1 }, (_, count) =>
  slotOfKey(`of${count}.${'\0'.repeat(SUFFIX_BYTES)}`),
)

function keyIn(slot: number, { queue, index, count }: Partition): string {
  return `${queue}:${index}{of${count}.${suffixIn(slot ^ (SHIFTS[count] as number))}}`
}

export function canHavePartitions(queue: string): boolean {
  return queue.length <= PARTITIONED_NAME_BYTES_MAX && /^[^{}]+$/.test(queue)
}

/** The slots of a queue's partitions are evenly spaced, from that of its name on. */
export function partitionKeyOf(partition: Partition): string {
  const { queue, index, count } = partition
  const offset = Math.floor((index * SLOT_COUNT) / count)
  return keyIn((slotOfKey(queue) + offset) % SLOT_COUNT, partition)
}

/** The key that partition 0 would have, for each count from 1 on. All are in the slot of the name. */
export function firstPartitionKeysOf(queue: string): string[] {
  const slot = slotOfKey(queue)
  return Array.from({ length: PARTITIONS_MAX }, (_, i) =>
    keyIn(slot, { queue, index: 0, count: i + 1 }),
  )
}

export function partitionKeysOf(queue: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => partitionKeyOf({ queue, index, count }))
}

/** The partition that has this key or this companion. `rest` is empty, or such as `:later`. */
export function partitionOfKey(key: string): (Partition & { readonly rest: string }) | null {
  const [own, queue = '', index, count] = (key.includes('{of') && KEY.exec(key)) || []
  if (own === undefined) return null
  const found = { queue, index: Number(index), count: Number(count), rest: key.slice(own.length) }
  const isValid =
    found.index < found.count && found.count <= PARTITIONS_MAX && /^(?::|$)/.test(found.rest)
  return isValid && partitionKeyOf(found) === own ? found : null
}

/** The string beside the list of partitions. It has the settings for a partition that must be made again. */
export function settingsKeyOf(queue: string): string {
  return `${queue}:settings{${queue}}`
}

/** IDs repeat across partitions. @param index null: the queue has none */
export function entryIn(index: number | null, entry: string): string {
  return index === null || entry === '' ? entry : `${entry}@${index}`
}

/** The reverse of `entryIn`. */
export function splitEntry(text: string): { index: number | null; entry: string } {
  const [, entry = text, index] = /^(.+)@(\d\d?)$/s.exec(text) ?? []
  return { index: index === undefined ? null : Number(index), entry }
}

/** The queue that has this key as a partition, as a companion of one, or for its settings. */
export function queueOfKey(key: string): string | null {
  const name = key.endsWith('}') ? key.slice(key.indexOf('{') + 1, -1) : ''
  if (canHavePartitions(name) && key === settingsKeyOf(name)) return name
  return partitionOfKey(key)?.queue ?? null
}
