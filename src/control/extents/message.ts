// What nodes tell each other to copy an extent (docs/internals/formats.md). Any message may be lost, late or repeated.
//
//   u8 kind, varint shard, name, varint number, bytes

import { Reader, Writer } from '../../base/bytes.ts'
import { EXTENT_NAME } from '../../base/extent.ts'
import type { ShardId } from '../../base/types.ts'

/** A file is asked for in parts of this size. */
export const PART_BYTES = 256 * 1024
/** More than a message has beside its bytes. */
const HEAD_BYTES = 64

/**
 * By their numbers on the wire.
 *
 * - `request`: asks for part `number`.
 * - `part`: has what the sender's disk returns for it. Only the receiver checks that.
 * - `busy`: the part must be asked for again later.
 * - `absent`: the sender has no such file. If it has removed it or may yet write it, `number` is the index of its
 *   snapshot and at least 1, else 0.
 * - `damaged`: the copy that the receiver has sent is not sound. Builds that do not know this kind ignore it.
 */
const KINDS = ['request', 'part', 'busy', 'absent', 'damaged'] as const

export type ExtentMessage = {
  readonly kind: (typeof KINDS)[number]
  readonly shard: ShardId
  readonly name: string
  readonly number: number
  readonly bytes?: Uint8Array
}

export function encodeMessage({ kind, shard, name, number, bytes }: ExtentMessage): Buffer {
  const writer = new Writer(HEAD_BYTES + (bytes?.length ?? 0))
  writer.u8(KINDS.indexOf(kind))
  writer.varint(shard)
  writer.latin1(name)
  writer.varint(number)
  if (bytes !== undefined) writer.raw(bytes)
  return writer.view(0, writer.length)
}

/** @returns null: it is no message of this build. Its `bytes` are a view of `data` */
export function decodeMessage(data: Uint8Array): ExtentMessage | null {
  const buffer = Buffer.from(data.buffer, data.byteOffset, data.length)
  const reader = new Reader(buffer, 0, buffer.length, true)
  const kind = KINDS[reader.u8()]
  const head = { shard: reader.count(), name: reader.latin1(), number: reader.count() }
  if (kind === undefined || reader.flaw !== null || !EXTENT_NAME.test(head.name)) return null
  return reader.left > PART_BYTES ? null : { kind, ...head, bytes: buffer.subarray(reader.at) }
}
