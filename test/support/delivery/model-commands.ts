// Random commands for the model, on the stream `q` with two managed groups. Each seed uses a few features much.

import type { Prng } from '../../sim/prng.ts'
import type { Model } from './model.ts'

export const GROUPS = ['g', 'h']
export const KEYS = [
  'q',
  '{q}:later',
  '{q}:dead:g',
  '{q}:dead:h',
  '{q}:dead',
  '{q}:out',
  '{q}:expired',
]

const SETTINGS: Readonly<Record<string, readonly string[]>> = {
  LEASE: ['20', '50', '300', '0'],
  MAXDELIVERIES: ['1', '2', '3', '12', '0'],
  BACKOFF: ['0 0', '5 40', '30 30'],
  DEADLETTER: ['{q}:dead', '""'],
  ORDERBY: ['k', 'k', 'k', 't', '""'],
  FILTER: ['t eu*', 't us', '"" ""'],
  MAXINFLIGHT: ['1', '3', '8', '0'],
  PREFETCH: ['1', '2', '0'],
  RATE: ['2 40', '5 100', '0 0'],
  PAUSE: ['30', '-1', '0', '0', '0'],
}

export class ModelCommands {
  readonly #random: Prng
  readonly #model: Model
  readonly #settings: readonly string[]
  readonly #deck: readonly (() => string | readonly string[])[]
  /** `MAXLEN n ACKED` may remove one of the newest n entries if it was once older. So such logs delete nothing else. */
  readonly #keepsNewest: boolean
  #added = 0

  constructor(random: Prng, model: Model) {
    this.#random = random
    this.#model = model
    this.#keepsNewest = random.chance(0.3)
    this.#settings = ['LEASE', ...Object.keys(SETTINGS).filter(() => random.chance(0.4))]
    const times = <T>(choices: readonly number[], one: T) =>
      Array<T>(random.pick(choices)).fill(one)
    this.#deck = [
      ...this.#basics().flatMap(make => times([6, 12], make)),
      ...this.#others().flatMap(make => times([0, 0, 1, 3], make)),
    ]
  }

  /** Makes a group. */
  creation(group: string): string[] {
    const settings = this.#settings.slice(1).map(name => this.#setting(name))
    return [
      `XGROUP CREATE q ${group} ${this.#of('0', '$')} MKSTREAM`,
      `XGROUP CFGSET q ${group} LEASE 50 BACKOFF 5 40`,
      ...settings.map(setting => `XGROUP CFGSET q ${group} ${setting}`),
    ]
  }

  next(): readonly string[] {
    const lines = [this.#random.pick(this.#deck)()].flat()
    const isBarred = (this.#keepsNewest ? /XDEL q|TTL/ : /4 ACKED/).test(String(lines))
    return isBarred ? [] : lines
  }

  #of(...choices: readonly string[]): string {
    return this.#random.pick(choices)
  }

  #setting(name = this.#random.pick(this.#settings)): string {
    return `${name} ${this.#random.pick(SETTINGS[name] ?? [])}`
  }

  get #group(): string {
    return this.#of('g', 'g', 'h')
  }

  get #consumer(): string {
    return this.#of('a', 'b', 'c')
  }

  get #fields(): string {
    this.#added += 1
    return `* n ${this.#added} ${this.#of('k A', 'k A', 'k B', 'k C', '')} ${this.#of('t eu', 't eu.x', 't us', '')}`
  }

  #entryOf(key: string): string {
    return this.#of(
      '1-1',
      ...this.#model
        .at(key)
        .entries.slice(-12)
        .map(({ id }) => id),
    )
  }

  /** A group, and different IDs of which most are pending in it. */
  #work(): { group: string; ids: string; count: number } {
    const group = this.#group
    const pending =
      this.#model
        .at('q')
        .group(group)
        ?.pending.map(({ id }) => id) ?? []
    const one = () =>
      pending.length > 0 && this.#random.chance(0.9) ? this.#of(...pending) : this.#entryOf('q')
    const ids = new Set(Array.from({ length: this.#random.between(1, 3) }, one))
    return { group, ids: [...ids].join(' '), count: ids.size }
  }

  #read(options: string, from = '>'): string {
    const count = this.#of('COUNT 1', 'COUNT 3', '')
    return `XREADGROUP GROUP ${this.#group} ${this.#consumer} ${count} ${options} STREAMS q ${from}`
  }

  #nack(mode: string, options = ''): string {
    const { group, ids, count } = this.#work()
    return `XNACK q ${group} ${mode} IDS ${count} ${ids} ${options}`
  }

  #claim(minIdle: string, options: string): string {
    const { group, ids } = this.#work()
    return `XCLAIM q ${group} ${this.#consumer} ${minIdle} ${ids} ${options}`
  }

  #basics(): (() => string)[] {
    return [
      () => `XADD q ${this.#fields}`,
      () => this.#read(''),
      () => this.#read(this.#of('', 'CLAIM 9007199254740991')),
      () => {
        const { group, ids } = this.#work()
        return `XACK q ${group} ${ids}`
      },
    ]
  }

  #others(): (() => string | string[])[] {
    const ttl = () => `TTL ${this.#of('1', '25', '200')}`
    const mode = () => this.#of('FAIL', 'SILENT', 'FATAL')
    return [
      () => this.#nack('FAIL'),
      () => this.#nack('FAIL', this.#of('REASON "no luck"', 'DELAY 0', 'DELAY 15')),
      () => this.#nack('SILENT', this.#of('', '', 'DELAY 15')),
      () => this.#nack('FATAL', this.#of('', 'REASON broken')),
      () => this.#nack(mode(), `OWNER ${this.#consumer}`),
      () => this.#claim('0', 'JUSTID OWNED'),
      () => this.#claim(this.#of('0', '10'), this.#of('', 'JUSTID')),
      () => this.#read('', '0'),
      () => this.#read('NOACK'),
      () => `XADD q ${ttl()} ${this.#fields}`,
      () => `XADD q ${this.#of('', ttl())} DELAY ${this.#of('1', '30', '90')} ${this.#fields}`,
      () => `XADD q AT ${this.#model.now + this.#random.between(-20, 60)} ${this.#fields}`,
      () =>
        `XADD q EVERY ${this.#of('x', 'y')} ${this.#of('100', '170')} * k ${this.#of('A', 'A', 'B')}`,
      () => {
        const { group, ids } = this.#work()
        const acks = ids.split(' ').map(id => `ACK q ${group} ${id}`)
        return `XADD ${this.#of('{q}:out', '{q}:out', 'q', 'q DELAY 20')} ${acks.join(' ')} ${this.#fields}`
      },
      () => `XDEL q ${this.#entryOf('q')}`,
      () => `XDEL {q}:later ${this.#entryOf('{q}:later')}`,
      () => `XGROUP CFGSET q ${this.#group} ${this.#setting()}`,
      () =>
        `XGROUP CFGSET q ${this.#group} ${this.#of('', '', 'RESET')} ${this.#setting('BACKOFF')} LEASE 40`,
      () => `XGROUP REDRIVE q ${this.#group} ${this.#of('', 'COUNT 1')}`,
      () => `XGROUP DELCONSUMER q ${this.#group} ${this.#consumer}`,
      () => ['XGROUP DESTROY q h', ...this.creation('h')],
      () => `XCFGSET q MAXLEN ${this.#of('0 ACKED', '0 ACKED', '4 ACKED', '9 KEEPREF', '-1')}`,
      () => `XCFGSET q DEADLETTER ${this.#of('{q}:expired', '""')}`,
    ]
  }
}
