// The options of XADD that Redis lacks: TTL, DELAY, AT, EVERY with FIRST and SKIP, ACK, JOB with TABLE, and TENANTS.

import { Argv } from '../../../base/argv.ts'
import {
  DELIVERY_LEVEL,
  FIRST_LEVEL,
  JOBS_LEVEL,
  type Level,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
  TENANTS_LEVEL,
} from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, type Forecasting, isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail, invalidStreamId } from '../../replies/reply.ts'
import { laterKeyOf } from '../delivery/companions.ts'
import { ambiguityOf, plainCronOf } from '../delivery/cron-spelling.ts'
import { UNPLANNED } from '../delivery/deadlines.ts'
import { type Delayed, scheduleIn } from '../delivery/delaying.ts'
import { fieldsOf } from '../delivery/notes.ts'
import {
  type Calendar,
  intervalOf,
  isValidInterval,
  spelledIntervalOf,
  TIME_MAX,
} from '../delivery/recurrence.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import { acknowledge } from '../delivery/settle.ts'
import { type DeliveryStep, stepOn } from '../delivery/step.ts'
import { foreseeCancel, storedAt } from '../extents/forecasts.ts'
import type { Group } from '../groups/group.ts'
import { parseId } from '../id-text.ts'
import type { StreamId } from '../stream-id.ts'
import { parseBetween } from './delivery-options.ts'
import { badCron, badInterval, badRule, tooLongRule } from './rule-errors.ts'

const ACKS_MAX = 100
/** Most bytes of a recurring entry's name, and of its rule. */
const TEXT_BYTES_MAX = 256

const twice = fail(
  'ERR syntax error, TTL and FIRST may stand once, and only one of DELAY, AT and EVERY',
)
const tooManyAcks = fail(`ERR ACK may stand at most ${ACKS_MAX} times`)
const badName = fail(`ERR the name of EVERY must have 1 to ${TEXT_BYTES_MAX} bytes`)
const tooLarge = fail(`ERR a recurring entry has at most ${limits.recurringBytesMax} bytes`)
const firstAlone = fail('ERR syntax error, FIRST needs EVERY')
const skipAlone = fail('ERR syntax error, SKIP needs EVERY')
const tableAlone = fail('ERR syntax error, TABLE needs JOB')
const jobMixed = fail('ERR syntax error, JOB does not go with EVERY, ACK or IDMP')
const tenantsMixed = fail(
  'ERR syntax error, TENANTS needs the ID *, and does not go with TTL, ACK, IDMP or a trimming option',
)
const notPlain = fail('ERR syntax error, DELAY, AT and EVERY need the ID * and no trimming option')

type Ack = { readonly keyAt: number; readonly id: StreamId }
/** A pending entry that the command acknowledges. */
export type AckedEntry = {
  readonly step: DeliveryStep
  readonly group: Group
  readonly id: StreamId
}

/** The words of each option, its name included, and the level from which parsers know it. */
const OPTIONS = [
  ['TTL', 2, FIRST_LEVEL],
  ['DELAY', 2, FIRST_LEVEL],
  ['AT', 2, FIRST_LEVEL],
  ['EVERY', 3, FIRST_LEVEL],
  ['FIRST', 2, FIRST_LEVEL],
  ['ACK', 4, FIRST_LEVEL],
  ['JOB', 2, JOBS_LEVEL],
  ['SKIP', 1, JOBS_LEVEL],
  ['TABLE', 1, TABLE_LEVEL],
  ['TENANTS', 1, TENANTS_LEVEL],
] as const

export type DeliveryOption = (typeof OPTIONS)[number]

/** The option at word i; undefined: it is another word, its values are missing, or builds of `level` lack it. */
export function deliveryOptionAt(argv: Argv, i: number, level: Level): DeliveryOption | undefined {
  return OPTIONS.find(
    ([name, words, since]) => argv.is(i, name) && i + words <= argv.count && since <= level,
  )
}

export class XaddDelivery {
  ttl: Ms | null = null
  /** The value of JOB. */
  rememberMs: Ms | null = null
  usesTable = false
  hasTenants = false
  #skips = false
  readonly acks: Ack[] = []
  #when: 'DELAY' | 'AT' | 'EVERY' | null = null
  /** The value of DELAY or AT. */
  #time: Ms = 0
  #first: Ms | null = null
  #every: Delayed['every'] = null
  /** The word that has the rule of EVERY. */
  #ruleAt = 0

  get isDelayed(): boolean {
    return this.#when !== null
  }

  get recurs(): boolean {
    return this.#every !== null
  }

  /** Asks for the recurring entry of the stream at `key` that the command replaces. */
  foreseeNamesake(state: Keyspace, key: string, at: Forecasting): void {
    if (this.#every === null) return
    const laterKey = laterKeyOf(key) ?? ''
    const later = storedAt(state, laterKey)
    const id = later && scheduleIn(later, key, this.#every.name)
    if (id !== null) foreseeCancel(state, laterKey, id, at)
  }

  get level(): Level {
    if (this.hasTenants) return TENANTS_LEVEL
    if (this.usesTable) return TABLE_LEVEL
    return this.rememberMs !== null || this.#skips ? JOBS_LEVEL : DELIVERY_LEVEL
  }

  /** Whether the rule is an interval with a unit. Below SHARED_QUEUES_LEVEL that is a cron rule without a time. */
  get hasUnit(): boolean {
    return this.#every !== null && spelledIntervalOf(this.#every.rule) !== null
  }

  #everyAt(level: Level): Delayed['every'] {
    const every = this.#every
    const ms = every === null || level < SHARED_QUEUES_LEVEL ? null : spelledIntervalOf(every.rule)
    return every !== null && ms !== null && isValidInterval(ms)
      ? { ...every, rule: String(ms) }
      : every
  }

  parse(argv: Argv, i: number, [name]: DeliveryOption): ErrorReply | null {
    if (name === 'TENANTS') {
      this.hasTenants = true
      return null
    }
    if (name === 'JOB' || name === 'SKIP' || name === 'TABLE')
      return this.#parseOfJobs(argv, i, name)
    if (name === 'ACK') return this.#parseAck(argv, i)
    const before = name === 'TTL' ? this.ttl : name === 'FIRST' ? this.#first : this.#when
    if (before !== null) return twice
    if (name === 'EVERY') return this.#parseEvery(argv, i)
    const max = name === 'TTL' || name === 'DELAY' ? limits.durationMsMax : TIME_MAX
    const value = parseBetween(argv, i + 1, name, name === 'TTL' ? 1 : 0, max)
    if (isError(value)) return value
    if (name === 'TTL') this.ttl = value
    else if (name === 'FIRST') this.#first = value
    else [this.#when, this.#time] = [name, value]
    return null
  }

  #parseOfJobs(argv: Argv, i: number, name: 'JOB' | 'SKIP' | 'TABLE'): ErrorReply | null {
    const value = name === 'JOB' ? parseBetween(argv, i + 1, name, 1, limits.durationMsMax) : null
    if (isError(value)) return value
    if (name === 'TABLE') this.usesTable = true
    else if (value === null) this.#skips = true
    else this.rememberMs = value
    return null
  }

  #parseAck(argv: Argv, i: number): ErrorReply | null {
    const id = parseId(argv, i + 3)
    if (id === null) return invalidStreamId
    return this.acks.push({ keyAt: i + 1, id }) > ACKS_MAX ? tooManyAcks : null
  }

  #parseEvery(argv: Argv, i: number): ErrorReply | null {
    if (argv.length(i + 1) === 0 || argv.length(i + 1) > TEXT_BYTES_MAX) return badName
    if (argv.length(i + 2) > TEXT_BYTES_MAX) return tooLongRule(TEXT_BYTES_MAX)
    const rule = argv.latin1(i + 2)
    const interval = intervalOf(rule)
    if (interval !== null && !isValidInterval(interval)) return badInterval(interval)
    this.#when = 'EVERY'
    this.#ruleAt = i + 2
    this.#every = { name: argv.latin1(i + 1), rule }
    return null
  }

  /** Checks the combination of all options. @param isPlain the ID is `*`, and there is no trimming option */
  finish(isPlain: boolean, hasProducer: boolean): ErrorReply | null {
    if (this.#first !== null && this.#every === null) return firstAlone
    if (this.#skips && this.#every === null) return skipAlone
    if (this.usesTable && this.rememberMs === null) return tableAlone
    const isMixed = this.#every !== null || this.acks.length > 0 || hasProducer
    if (this.rememberMs !== null && isMixed) return jobMixed
    const needsStream = this.ttl !== null || this.acks.length > 0 || hasProducer || !isPlain
    if (this.hasTenants && needsStream) return tenantsMixed
    return this.isDelayed && !isPlain ? notPlain : null
  }

  /**
   * Checks a cron rule, spells it out, and adds its first occurrence to the command.
   *
   * @param from the word at which the options begin
   * @returns null: nothing changes
   */
  prepared(argv: Argv, calendar: Calendar, now: Ms, from = 2): Argv | ErrorReply | null {
    const rule = this.#every?.rule
    if (rule === undefined || intervalOf(rule) !== null) return null
    const spelled = spelledIntervalOf(rule)
    if (spelled !== null) return isValidInterval(spelled) ? null : badInterval(spelled)
    const plain = plainCronOf(rule)
    if (plain.length > TEXT_BYTES_MAX) return tooLongRule(TEXT_BYTES_MAX)
    const first = calendar.next(plain, now)
    if (first === null) return badCron(rule, calendar, now)
    const ambiguity = ambiguityOf(plain)
    if (ambiguity !== null) return badRule(ambiguity)
    // The leader plans it after it is applied, if the command has no room for more words.
    const addsFirst = this.#first === null && argv.count + 2 <= limits.argsMax
    if (!addsFirst && plain === rule) return null
    const words = Array.from({ length: argv.count }, (_, i) =>
      i === this.#ruleAt && plain !== rule ? plain : argv.bytes(i),
    )
    return Argv.from(addsFirst ? words.toSpliced(from, 0, 'FIRST', String(first)) : words)
  }

  /** Checks the fields. Commands with equal options share this object, so `parse` cannot. */
  refusalOf(argv: Argv, firstField: number): ErrorReply | null {
    const bytes = argv.end - argv.from(firstField)
    return this.#every !== null && bytes > limits.recurringBytesMax ? tooLarge : null
  }

  /** The entry of a command with DELAY, AT or EVERY. */
  delayed(argv: Argv, firstField: number, at: ApplyContext): Delayed {
    const fields = fieldsOf(argv, firstField)
    const schedule = {
      every: this.#everyAt(at.level),
      skips: this.#skips,
      hasFirst: this.#first !== null,
    }
    return { key: argv.latin1(1), fields, at: this.dueAt(at), ttl: this.ttl, ...schedule }
  }

  dueAt({ now, level }: ApplyContext): Ms {
    const every = this.#everyAt(level)
    if (every === null) return this.#when === 'AT' ? this.#time : now + this.#time
    const interval = intervalOf(every.rule)
    return this.#first ?? (interval === null ? UNPLANNED : now + interval)
  }

  /** The entries that ACK names. @returns null: one of them is not pending */
  inputs(state: Keyspace, argv: Argv, at: ApplyContext): readonly AckedEntry[] | ErrorReply | null {
    const inputs: AckedEntry[] = []
    for (const { keyAt, id } of this.acks) {
      const key = argv.latin1(keyAt)
      const stream = state.stream(key)
      if (isError(stream)) return stream
      const group = stream?.groups.get(argv.latin1(keyAt + 1))
      if (stream === null || group === undefined || !group.pending.seek(id)) return null
      inputs.push({ step: stepOn(state, key, stream, at, inputs[0]?.step.budget), group, id })
    }
    return inputs
  }
}

export function acknowledgeAll(inputs: readonly AckedEntry[]): void {
  for (const { step, group, id } of inputs) {
    acknowledge(step, group, id)
    trimAndReschedule(step)
  }
}
