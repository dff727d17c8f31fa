// The commands of a stored entry, to find one and to stop before it.

import { assert } from '../../base/assert.ts'
import {
  PAYLOAD_HEADER_BYTES,
  payloadCount,
  payloadGrant,
  payloadLevel,
  payloadNow,
  payloadReplyBytes,
  payloadStamp,
  writePayloadHeader,
} from '../../base/payload.ts'
import { visitCommands } from '../../base/payload-commands.ts'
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

/** A payload with only the first `count` commands of `payload`. */
export function shortened(payload: Buffer, count: number): Buffer {
  assert(count < payloadCount(payload), 'a command is left out')
  return withCommands(payload, payload.subarray(PAYLOAD_HEADER_BYTES, endOf(payload, count)), count)
}

/** A payload with the commands of `payload` that `shortened` leaves out. */
export function remainder(payload: Buffer, count: number): Buffer {
  const commands = payload.subarray(endOf(payload, count))
  return withCommands(payload, commands, payloadCount(payload) - count)
}

function endOf(payload: Buffer, count: number): number {
  return visitCommands(payload, count, () => {})
}

function withCommands(payload: Buffer, commands: Buffer, count: number): Buffer {
  const made = Buffer.concat([payload.subarray(0, PAYLOAD_HEADER_BYTES), commands])
  writePayloadHeader(
    made,
    payloadNow(payload),
    count,
    payloadReplyBytes(payload),
    payloadLevel(payload),
    payloadStamp(payload),
    payloadGrant(payload),
  )
  return made
}
