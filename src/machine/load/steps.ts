// The steps of a load in the log of a shard. No table of commands has their name, so no client can send them.
//
//   SLOTCAST.LOAD head [bytes ...]
//   head := u8 kind, varint load, varint attempt, varint number, u8 isExclusive, u8 hasSlots
//
// A field that the kind does not have is 0. The frames of a PUT may be too long for one word.

import { Argv } from '../../base/argv.ts'
import { Reader, Writer } from '../../base/bytes.ts'

export type LoadStep = Readonly<
  /** A higher attempt of the same load fences the PUTs of earlier ones. */
  | { kind: 'begin'; load: number; attempt: number; isExclusive: boolean; hasSlots: boolean }
  /** Numbers begin at 1 in each attempt. */
  | { kind: 'put'; load: number; attempt: number; number: number; pieces: readonly Buffer[] }
  | { kind: 'end' | 'abort'; load: number }
  /** From level 9 on: `slotcast.close` for the open key. `number` has the bytes, and the one piece the id. */
  | { kind: 'close'; load: number; number: number; pieces: readonly Buffer[] }
>

const NAME = 'SLOTCAST.LOAD'
/** By their numbers in the log. */
const KINDS = ['begin', 'put', 'end', 'abort', 'close'] as const
const ABSENT = { attempt: 0, number: 0, isExclusive: false, hasSlots: false, pieces: [] }

export function loadCommand(step: LoadStep): Argv {
  const { kind, load, attempt, number, isExclusive, hasSlots, pieces } = { ...ABSENT, ...step }
  const writer = new Writer()
  writer.u8(KINDS.indexOf(kind))
  for (const value of [load, attempt, number]) writer.varint(value)
  for (const flag of [isExclusive, hasSlots]) writer.u8(Number(flag))
  return Argv.from([NAME, writer.take(), ...pieces])
}

/** @returns the step, whose pieces are views of `argv`; null: `argv` is no valid step */
export function readLoadStep(argv: Argv): LoadStep | null {
  if (argv.count < 2 || !argv.is(0, NAME)) return null
  const reader = new Reader(argv.buffer, argv.from(1), argv.to(1), true)
  const kind = KINDS[reader.u8()]
  const numbers = { load: reader.count(), attempt: reader.count(), number: reader.count() }
  const flags = { isExclusive: reader.u8() === 1, hasSlots: reader.u8() === 1 }
  if (kind === undefined || reader.flaw !== null || reader.left > 0) return null
  const pieces = Array.from({ length: argv.count - 2 }, (_, i) => argv.bytes(i + 2))
  return { kind, ...numbers, ...flags, pieces }
}
