// A state machine with a simulated clock, and what a leader does around it: it rings alarms and keeps the log.

import assert from 'node:assert/strict'
import { Argv } from '../../../src/base/argv.ts'
import { UNBOUNDED } from '../../../src/base/grant.ts'
import { UNDO_LEVEL } from '../../../src/base/level.ts'
import { AGAIN_MARK, PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import { writeTransaction } from '../../../src/base/transaction.ts'
import { Wait } from '../../../src/base/wait.ts'
import { isError } from '../../../src/machine/command.ts'
import { machineTable } from '../../../src/machine/commands/table.ts'
import { Machine } from '../../../src/machine/machine.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { calendar } from '../../../src/system/calendar.ts'
import { plainOf } from '../../sim/plain.ts'
import { type Answer, answerOf, wordsOf } from './answers.ts'

/** Tuesday, 14 November 2023, 22:13:20 UTC. */
export const BEGIN = 1_700_000_000_000
/** An alarm that rings more often at one moment never ends. */
const RINGS_MAX = 5_000

export type LogEntry = { readonly payload: Buffer; readonly index: number; readonly term: number }

export function commandOf(line: string): Buffer {
  const { buffer, start, end } = Argv.from(wordsOf(line))
  return buffer.subarray(start, end)
}

export function payloadOf(
  now: number,
  commands: readonly Buffer[],
  level = UNDO_LEVEL,
  grant = UNBOUNDED,
): Buffer {
  const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), ...commands])
  writePayloadHeader(payload, now, commands.length, 0, level, 0, grant)
  return payload
}

export function shown(outcome: Reply | Wait | undefined): Answer {
  assert.ok(outcome !== undefined && !(outcome instanceof Wait), 'the command is answered')
  return answerOf(plainOf(outcome))
}

export class Leader {
  machine = new Machine()
  /** Unix ms. */
  now = BEGIN
  term = 1
  index = 0
  /** Of the entries that follow. */
  level = UNDO_LEVEL
  grant = UNBOUNDED
  /** Gets each entry after it was applied. */
  onEntry: (entry: LogEntry, outcomes: readonly (Reply | Wait)[]) => void = () => {}

  constructor() {
    this.machine.calendar = calendar
  }

  /** Applies one entry. */
  apply(commands: readonly Buffer[]): (Reply | Wait)[] {
    const payload = payloadOf(this.now, commands, this.level, this.grant)
    const outcomes: (Reply | Wait)[] = []
    this.index += 1
    this.machine.apply(payload, this.index, outcomes, this.term)
    this.onEntry({ payload, index: this.index, term: this.term }, outcomes)
    return outcomes
  }

  /** Runs a command as the broker would. @param again whether it has waited before */
  outcome(line: string, again = false): Reply | Wait {
    const argv = Argv.from(wordsOf(line))
    const spec = machineTable.find(argv)
    if (isError(spec)) return spec
    const args = spec.parse?.(argv)
    if (isError(args)) return args
    if (spec.apply === undefined) return this.machine.query(spec, args, this.now)
    const mark = Buffer.from(again ? [AGAIN_MARK] : [])
    return this.apply([Buffer.concat([mark, commandOf(line)])])[0] as Reply | Wait
  }

  run(line: string): Answer {
    return shown(this.outcome(line))
  }

  /** Runs the commands between MULTI and EXEC. */
  transact(lines: readonly string[]): Answer {
    const commands = Buffer.concat(lines.map(commandOf))
    return shown(this.apply([writeTransaction([], lines.length, commands)])[0])
  }

  /** A new term begins with an empty entry. */
  elect(): void {
    this.term += 1
    this.apply([])
  }

  /** Proposes one entry for the alarms that are due. @returns the streams with tasks; null: no alarm was due */
  ringOnce(): string[] | null {
    const { alarms } = this.machine
    if (alarms.next > this.now) return null
    const all = alarms.fireDue(this.now, this.term)
    const keys = all.filter(argv => argv.latin1(0) === 'slotcast.due').map(argv => argv.latin1(1))
    if (all.length > 0) this.apply(all.map(({ buffer, start, end }) => buffer.subarray(start, end)))
    return keys
  }

  /** Does all that is due. */
  ring(): void {
    for (let rings = 0; this.ringOnce() !== null; rings += 1)
      assert.ok(rings < RINGS_MAX, 'an alarm ends')
  }

  /** Lets time pass until `moment`, and rings each alarm on time. */
  passUntil(moment: number): void {
    for (this.ring(); this.now < moment; this.ring())
      this.now = Math.min(moment, Math.ceil(this.machine.alarms.next))
  }
}
