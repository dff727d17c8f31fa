// A machine for tests: entries from words, replies as plain values.

import assert from 'node:assert/strict'
import { Argv } from '../../../src/base/argv.ts'
import { DATABASE_MARK, type Database } from '../../../src/base/database.ts'
import { FIRST_LEVEL, type Level } from '../../../src/base/level.ts'
import {
  PAYLOAD_HEADER_BYTES,
  PRODUCER_MARK,
  writePayloadHeader,
} from '../../../src/base/payload.ts'
import { Wait } from '../../../src/base/wait.ts'
import { type CommandSpec, isError } from '../../../src/machine/command.ts'
import { machineTable } from '../../../src/machine/commands/table.ts'
import type { KeyRecord } from '../../../src/machine/keys/key-record.ts'
import { keySettings } from '../../../src/machine/keys/key-settings.ts'
import type { Keyspace } from '../../../src/machine/keys/keyspace.ts'
import { Machine } from '../../../src/machine/machine.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { formatId } from '../../../src/machine/stream/stream-id.ts'

// Tests have few keys, and these must be packed too.
keySettings.recentMax = 1

export type Word = string | number | Uint8Array

/** The payload of an entry with the given commands. */
export function entry(now: number, ...commands: readonly (readonly Word[])[]): Buffer {
  return entryAt(FIRST_LEVEL, now, commands)
}

export function entryAt(level: Level, now: number, commands: readonly (readonly Word[])[]): Buffer {
  const parts: Buffer[] = [Buffer.alloc(PAYLOAD_HEADER_BYTES)]
  for (const words of commands)
    parts.push(Argv.of(...words.map(w => (typeof w === 'number' ? String(w) : w))).buffer)
  const payload = Buffer.concat(parts)
  writePayloadHeader(payload, now, commands.length, 0, level)
  return payload
}

export type Session = { readonly id: string; readonly epoch: number; readonly sequence: number }

/** The mark before a producer's command. */
export function markOf({ id, epoch, sequence }: Session): Buffer {
  const bytes = Buffer.alloc(2 + id.length + 12)
  bytes[0] = PRODUCER_MARK
  bytes[1] = id.length
  bytes.write(id, 2, 'latin1')
  bytes.writeUInt32LE(epoch, 2 + id.length)
  bytes.writeBigUInt64LE(BigInt(sequence), 6 + id.length)
  return bytes
}

/** The bytes of `argv` in an entry, after the mark of its database. */
export function markedBytes(argv: Argv, database: Database = argv.database): Buffer {
  const mark = Buffer.from(database === 0 ? [] : [DATABASE_MARK, database])
  return Buffer.concat([mark, argv.buffer.subarray(argv.start, argv.end)])
}

/** A reply as values that tests compare: text for strings and IDs, `!` before errors. */
export function plain(reply: Reply | Wait): unknown {
  if (reply instanceof Wait) return `wait ${reply.timeout} ${reply.keys.join(',')}`
  switch (reply.kind) {
    case 'error':
      return `!${reply.text}`
    case 'simple':
      return `+${reply.text}`
    case 'integer':
    case 'boolean':
      return reply.value
    case 'bulk':
      return Buffer.from(reply.bytes).toString('latin1')
    case 'text':
    case 'double':
    case 'big-number':
    case 'verbatim':
      return reply.text
    case 'id':
      return formatId(reply.id)
    case 'null':
      return null
    case 'null-array':
      return 'null-array'
    case 'bulks':
      return Array.from({ length: reply.bounds.length / 2 }, (_, i) =>
        Buffer.from(reply.bytes.subarray(reply.bounds[i * 2], reply.bounds[i * 2 + 1])).toString(
          'latin1',
        ),
      )
    case 'pushes':
      return reply.pushes.map(items => items.map(plain))
    default:
      return reply.items.map(plain)
  }
}

export class Runner {
  machine = new Machine()
  index = 0
  now = 1000
  /** Of the commands that follow. */
  database: Database = 0
  readonly level: Level

  /** @param level of its entries */
  constructor(level = FIRST_LEVEL) {
    this.level = level
  }

  /** Runs one command as the broker would. @returns its reply */
  run(...words: readonly Word[]): unknown {
    return plain(this.reply(...words))
  }

  /** A read with its parsed arguments. */
  parsed(...words: readonly string[]): { spec: CommandSpec; args: unknown } {
    const argv = Argv.of(...words)
    const spec = machineTable.find(argv)
    assert.ok(!isError(spec))
    return { spec, args: spec.parse?.(argv) }
  }

  reply(...words: readonly Word[]): Reply | Wait {
    const argv = Argv.of(...words.map(w => (typeof w === 'number' ? String(w) : w)))
    const spec = machineTable.find(argv)
    if (isError(spec)) return spec
    if (spec.query !== undefined) {
      const args = spec.parse?.(argv)
      return isError(args)
        ? args
        : this.machine.query(spec, args, this.now, false, null, this.database)
    }
    this.index += 1
    const outcomes: (Reply | Wait)[] = []
    const payload = Buffer.concat([
      Buffer.alloc(PAYLOAD_HEADER_BYTES),
      markedBytes(argv, this.database),
    ])
    writePayloadHeader(payload, this.now, 1, 0, this.level)
    this.machine.apply(payload, this.index, outcomes)
    assert.equal(outcomes.length, 1)
    return outcomes[0] as Reply | Wait
  }
}

/** The records of all keys in their order, also of expired and hidden ones. Valid until the next command. */
export function recordsOf(keyspace: Keyspace): KeyRecord[] {
  const { store } = keyspace
  const records: KeyRecord[] = []
  store.order.scan(0, Number.POSITIVE_INFINITY, location =>
    records.push(store.get(store.keyAt(location)) as KeyRecord),
  )
  return records
}

/** The bytes of a machine's snapshot, read in slices of `bytes`. */
export function snapshotBytes(machine: Machine, bytes = 1 << 20): Buffer {
  const reader = machine.snapshot()
  const chunks: Uint8Array[] = []
  for (let chunk = reader.next(bytes); chunk !== null; chunk = reader.next(bytes))
    chunks.push(Buffer.from(chunk))
  reader.close()
  return Buffer.concat(chunks)
}

/** Restores a machine from a snapshot in chunks of `size`. */
export function restored(bytes: Buffer, size = bytes.length): Machine {
  const machine = new Machine()
  const writer = machine.restore()
  for (let at = 0; at < bytes.length; at += size) {
    // The builder must not keep a reference to the chunk.
    const chunk = Buffer.from(bytes.subarray(at, at + size))
    writer.write(chunk)
    chunk.fill(0xee)
  }
  writer.finish()
  return machine
}
