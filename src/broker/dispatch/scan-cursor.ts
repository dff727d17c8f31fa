// SCAN over all shards that this node leads, one after the other.
//
// The cursor that clients see is the shard's own cursor times SHARD_SPAN, plus the shard's number.

import { Argv } from '../../base/argv.ts'
import type { ShardId } from '../../base/types.ts'
import { array, type Reply, text } from '../../machine/replies/reply.ts'

/** Numbers of shards are never used again, and end at 65,535. 48 bits are left for the shard's own cursor. */
const SHARD_SPAN = 1n << 16n
const CURSOR_MAX = 0xffff_ffff_ffff_ffffn

export type ScanCursor = {
  /** 0: begin with the first shard. */
  readonly shard: ShardId
  /** The shard's own cursor. */
  readonly inner: bigint
}

/** Reads a client's cursor. Null: it is not one. */
export function parseScanCursor(cursor: string): ScanCursor | null {
  if (!/^[0-9]{1,20}$/.test(cursor)) return null
  const value = BigInt(cursor)
  if (value > CURSOR_MAX) return null
  return { shard: Number(value % SHARD_SPAN), inner: value / SHARD_SPAN }
}

/**
 * Replaces the shard's cursor in a reply to SCAN by the one for clients.
 *
 * @param next the shard to continue with once `shard` is done; 0: there is none
 */
export function nodeCursor(reply: Reply, shard: ShardId, next: ShardId): Reply {
  if (reply.kind !== 'array') return reply
  const [cursor, keys] = reply.items
  const inner = BigInt(cursorText(cursor))
  const outer = inner === 0n ? BigInt(next) : inner * SHARD_SPAN + BigInt(shard)
  return array([text(outer.toString()), keys ?? array([])])
}

/** Replaces the client's cursor in a SCAN by the shard's own. A bad cursor stays, and the shard refuses it. */
export function shardCursor(argv: Argv): Argv {
  const cursor = parseScanCursor(argv.latin1(1))
  if (cursor === null) return argv
  const args: (string | Uint8Array)[] = ['SCAN', cursor.inner.toString()]
  for (let i = 2; i < argv.count; i += 1) args.push(argv.bytes(i))
  return Argv.from(args)
}

function cursorText(cursor: Reply | undefined): string {
  if (cursor?.kind === 'text') return cursor.text
  if (cursor?.kind === 'bulk') return Buffer.from(cursor.bytes).latin1Slice()
  return cursor?.kind === 'integer' ? cursor.value.toString() : '0'
}
