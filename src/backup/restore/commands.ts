// The commands of a stored entry, to find one and to stop before it.

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { parseMarked } from '../../base/database.ts'
import {
  AGAIN_MARK,
  PAYLOAD_HEADER_BYTES,
  PRODUCER_MARK,
  payloadCount,
  payloadGrant,
  payloadLevel,
  payloadNow,
  payloadReplyBytes,
  payloadStamp,
  readProducerMark,
  writePayloadHeader,
} from '../../base/payload.ts'
import { readTransaction, TRANSACTION_MARK } from '../../base/transaction.ts'
import type { Index, ShardId } from '../../base/types.ts'

/** A command of a log. A transaction counts as one. */
export type CommandId = {
  readonly shard: ShardId
  readonly index: Index
  /** The number of commands before it in its entry. */
  readonly position: number
}

export function commandIdText({ shard, index, position }: CommandId): string {
  return `${shard}/${index}+${position}`
}

/** Reads `1/88123+4`. */
export function parseCommandId(text: string): CommandId | null {
  const [, shard, index, position] = /^(\d{1,9})\/(\d{1,15})\+(\d{1,9})$/.exec(text) ?? []
  if (shard === undefined) return null
  return { shard: Number(shard), index: Number(index), position: Number(position) }
}

/**
 * Visits the first `count` commands of a payload, and each command of those that are transactions.
 *
 * @param visit `argv` is valid until the next call
 * @returns where they end
 */
export function visitCommands(
  payload: Buffer,
  count: number,
  visit: (argv: Argv, position: number, isInTransaction: boolean) => void,
): number {
  const argv = new Argv()
  let at = PAYLOAD_HEADER_BYTES
  for (let position = 0; position < count; position += 1) {
    if (payload[at] === PRODUCER_MARK) at = readProducerMark(payload, at).end
    const transaction = payload[at] === TRANSACTION_MARK ? readTransaction(payload, at) : null
    at = transaction?.start ?? (payload[at] === AGAIN_MARK ? at + 1 : at)
    for (let left = transaction?.count ?? 1; left > 0; left -= 1) {
      at = parseMarked(argv, payload, at, payload.length)
      assert(at > 0, 'an entry has whole commands')
      visit(argv, position, transaction !== null)
    }
  }
  return at
}

/** A payload with only the first `count` commands of `payload`. */
export function shortened(payload: Buffer, count: number): Buffer {
  assert(count < payloadCount(payload), 'a command is left out')
  const end = visitCommands(payload, count, () => {})
  const start = Buffer.from(payload.subarray(0, end))
  writePayloadHeader(
    start,
    payloadNow(payload),
    count,
    payloadReplyBytes(payload),
    payloadLevel(payload),
    payloadStamp(payload),
    payloadGrant(payload),
  )
  return start
}
