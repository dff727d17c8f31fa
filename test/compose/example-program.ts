// The program of a language in examples/, as one of several in a group. Its lines become a history for the checkers.
//
// A line tells that something has happened, but not when it began. So each operation lasts from the start of the
// program until its line is read, which can only excuse.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { GROUP, type Notes } from '../chaos/actors.ts'
import type { Language } from '../compat/grpc-clients/languages/language.ts'
import { LOGIN } from '../support/application-user.ts'
import type { SeenEntry } from '../support/checkers/history.ts'
import type { Publisher, Subscriber } from './messages.ts'

const APPENDS_A_SECOND = 50
/** The optimizing compiler would take more CPU time than the program. */
const JAVA_TOOL_OPTIONS = '-XX:TieredStopAtLevel=1'
const ERROR_CHARACTERS_KEPT = 2_000

/** A line. Which of the values it has depends on the event. */
type Told = {
  readonly event: string
  /** A stream or a channel. */
  readonly key: string
  readonly id: string
  readonly value: string
  readonly redelivered: boolean
  readonly deliveries: number
  readonly count: number
  readonly redirects: number
}

export class ExampleProgram {
  readonly name: string
  readonly publishers: readonly Publisher[]
  readonly subscriber: Subscriber
  /** Every entry that it was given. */
  readonly received: (SeenEntry & { readonly key: string })[] = []
  readonly #child: ChildProcessWithoutNullStreams
  readonly #notes: Notes
  readonly #startedAt = performance.now()
  /** By event and key. */
  readonly #counts = new Map<string, number>()
  readonly #firstDeliveries = new Set<string>()
  #errors = ''
  hasStopped = false
  hasEnded = false
  redirects = 0

  /** Its failures become surprises in `notes`. */
  constructor(
    { name, command }: Language,
    addresses: readonly string[],
    streams: readonly string[],
    channels: readonly string[],
    notes: Notes,
  ) {
    this.name = name
    this.#notes = notes
    this.publishers = channels.map(channel => ({ name, channel, node: null, confirmed: new Map() }))
    this.subscriber = { name, node: null, heard: [] }
    const [file = '', ...first] = command
    const args = [addresses, streams, channels, GROUP, APPENDS_A_SECOND].map(String)
    this.#child = spawn(file, [...first, ...args], {
      env: { ...process.env, ...LOGIN, JAVA_TOOL_OPTIONS },
    })
    createInterface(this.#child.stdout).on('line', line => this.#take(line))
    this.#child.stderr.on('data', text => {
      this.#errors = (this.#errors + text).slice(-ERROR_CHARACTERS_KEPT)
    })
    this.#child.stdin.on('error', () => {})
    this.#child.on('error', error => this.#complain(error.message))
    this.#child.on('close', (code, signal) => {
      this.hasEnded = true
      if (code !== 0) this.#complain(`ended with ${signal ?? code}: ${this.#errors}`)
    })
  }

  /** How often it has told an event of a stream or channel. */
  count(event: 'appended' | 'settled' | 'subscribed', key: string): number {
    return this.#counts.get(`${event} ${key}`) ?? 0
  }

  say(word: 'stop' | 'end'): void {
    this.#child.stdin.write(`${word}\n`)
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  #complain(text: string): void {
    this.#notes.surprises.push(`${this.name}: ${text}`)
  }

  #take(line: string): void {
    try {
      const told: Told = JSON.parse(line)
      const counted = `${told.event} ${told.key}`
      this.#counts.set(counted, (this.#counts.get(counted) ?? 0) + 1)
      this.#record(told)
    } catch (error) {
      this.#complain(`${line}: ${error}`)
    }
  }

  #record(told: Told): void {
    const { event, key, id, value, count } = told
    const t1 = performance.now()
    const base = {
      process: this.#child.pid ?? 0,
      key,
      t0: this.#startedAt,
      t1,
      outcome: 'ok',
    } as const
    const { history } = this.#notes
    const consumer = this.name
    switch (event) {
      case 'appended':
        // However often it was sent, its producer session allows one entry.
        history.push({ ...base, op: 'add', value, attempts: 1, maxlen: null, id })
        return
      case 'entry':
        this.received.push({ key, id, value })
        if (this.#isFirstDelivery(told))
          history.push({ ...base, op: 'deliver', consumer, entries: [{ id, value }] })
        else history.push({ ...base, op: 'claim', consumer, minIdle: 0, asked: null, ids: [id] })
        return
      case 'settled':
        // The client repeats an ack without telling.
        history.push({ ...base, op: 'ack', ids: [id], attempts: 2, count })
        return
      case 'published':
        this.publishers.find(each => each.channel === key)?.confirmed.set(parse(value).number, t1)
        return
      case 'message': {
        const subscription = this.count('subscribed', key)
        this.subscriber.heard.push({ ...parse(value), channel: key, subscription })
        return
      }
      case 'subscribed':
        return
      case 'stopped':
        this.hasStopped = true
        return
      case 'done':
        this.redirects = told.redirects
        return
      default:
        throw new Error('unexpected')
    }
  }

  /** A new call repeats a consumer's pending entries without counting a delivery, and marks them as redelivered. */
  #isFirstDelivery({ key, id, deliveries, redelivered }: Told): boolean {
    if (deliveries > 1) return false
    const isRepeat = redelivered && this.#firstDeliveries.has(`${key} ${id}`)
    this.#firstDeliveries.add(`${key} ${id}`)
    return !isRepeat
  }
}

/** `python-17` */
function parse(value: string): { publisher: string; number: number } {
  const [publisher = '', number] = value.split('-')
  return { publisher, number: Number(number) }
}
