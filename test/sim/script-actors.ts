// Clients that run scripts. What a random script answers proves nothing; that all replicas stay equal is what the
// invariants watch. The counter's script shows that a run is atomic, and that a producer's runs once.

import { Actor, type Stage } from './actor.ts'
import type { Ending, Task } from './client.ts'
import { randomScript } from './lua-grammar.ts'
import { formatPlain, Refused } from './plain.ts'
import type { Prng } from './prng.ts'

export const SCRIPT_KEY = '{lua}'

/** Calls that write what the script has computed, also to keys that it does not name, and by what they read. */
export const CALLS: readonly string[] = [
  "redis.call('RPUSH', KEYS[1] .. 'l', seen) redis.call('LTRIM', KEYS[1] .. 'l', -8, -1)",
  "redis.call('SET', KEYS[1] .. #seen % 5, seen, 'PX', 1 + #seen)",
  "redis.pcall('APPEND', KEYS[1] .. 1, #(redis.call('GET', KEYS[1] .. 2) or ''))",
  "redis.call('HSET', KEYS[1] .. 'h', #seen % 9, redis.sha1hex(seen .. math.random()))",
  "redis.call('SET', KEYS[1] .. 'all', redis.sha1hex(table.concat(redis.call('HGETALL', KEYS[1] .. 'h'))))",
  "redis.call('ZADD', KEYS[1] .. 'z', redis.call('TIME')[2], redis.call('HRANDFIELD', KEYS[1] .. 'h') or '')",
  "redis.call('SADD', KEYS[1] .. 's', #seen % 20, redis.call('SPOP', KEYS[1] .. 's') or '')",
  "redis.call('XADD', KEYS[1] .. 'x', 'MAXLEN', 5, '*', 'f', redis.call('LPOP', KEYS[1] .. 'l') or '')",
  "redis.call('SET', KEYS[1] .. 'm', redis.call('MEMORY', 'USAGE', KEYS[1] .. ('lhzsx'):sub(#seen % 5 + 1):sub(1, 1)) or 0)",
  "redis.call('PUBLISH', 'news', seen)",
  "redis.pcall('SET', 'another slot', seen)",
]

/** Adds one to two keys. @returns both */
const COUNT = "return {redis.call('INCR', KEYS[1] .. 'a'), redis.call('INCR', KEYS[1] .. 'b')}"
/** A script that would make the two keys differ, and never ends. */
const ENDLESS = `redis.call('INCR', KEYS[1] .. 'a') redis.call('DEL', KEYS[1] .. 'b', '{lua}l', '{lua}h')
  redis.call('XTRIM', '{lua}x', 'MAXLEN', 0) while true do redis.call('SET', KEYS[1] .. math.random(50), 1) end`
const STOPS = 0.03
/** Texts that an actor keeps, to run them again. */
const TEXTS_KEPT = 4
const NEW_TEXTS = 0.2
const TRANSACTIONS = 0.1
const FLUSHES = 0.05
const COUNTS = 0.4

/** Has enough work to pause, and holds memory meanwhile, for which the scripts of other shards may have to wait. */
export const LONG = `local held = string.rep(('x'):rep(1e3), 1e3) local before = redis.call('INCR', KEYS[1])
  for i = 1, 1.1e6 do end return redis.call('INCR', KEYS[1]) - before`
/** Each takes some 50 ms of real time on every replica. */
const LONG_RUNS_MAX = 2

/** Sends long scripts to several shards at once, so that their entries pause and interleave. */
export class LongScripter extends Actor {
  #left = LONG_RUNS_MAX

  protected act(): void {
    if (this.#left === 0) return
    if (!this.prng.chance(0.03)) {
      this.rest()
      return
    }
    this.#left -= 1
    const note = ({ outcome, reply }: Ending): void => {
      if (outcome !== 'ok' || /are upgraded|unknown command/.test(formatPlain(reply))) return
      if (reply !== 1) this.stage.violations.push(`a long script answers ${formatPlain(reply)}`)
    }
    this.client.begin(this.#task(), note)
    this.perform(this.#task(), note)
  }

  #task(): Task {
    const key = `long:${this.prng.below(8)}`
    return {
      args: ['EVAL', LONG, '1', key],
      key,
      producer: null,
      repeatable: false,
      block: 0,
      expects: 'any',
    }
  }
}

export class Scripter extends Actor {
  readonly #producer: string | null
  readonly #texts: string[] = []
  #sequence = 0
  /** Counts that were begun, and those that were acknowledged. */
  #begun = 0
  #done = 0

  constructor(stage: Stage, prng: Prng, id: number, producer: string | null) {
    super(stage, prng, id)
    this.#producer = producer
  }

  protected act(): void {
    if (this.prng.chance(FLUSHES)) this.#flush()
    else if (this.prng.chance(STOPS)) this.#stop()
    else if (this.prng.chance(COUNTS)) this.#count()
    else if (this.prng.chance(TRANSACTIONS))
      this.#send({ args: ['EXEC'], transaction: [this.#next(), this.#next()] })
    else this.#send({ args: this.#next() })
  }

  #send(what: Pick<Task, 'args' | 'transaction'>, note?: (ending: Ending) => void): void {
    this.#sequence += 1
    const id = this.#producer
    const producer = id === null ? null : { id, epoch: 1, sequence: this.#sequence }
    const rest = { key: SCRIPT_KEY, repeatable: false, block: 0, expects: 'any' as const }
    this.perform({ ...what, ...rest, producer }, ending => {
      if ([ending.reply].flat().some(each => each instanceof Refused && each.word === 'NOSCRIPT'))
        this.stage.violations.push('EVAL was answered NOSCRIPT')
      note?.(ending)
    })
  }

  /** Reaches the leader of the scripts' slot, once the client knows it. */
  #flush(): void {
    const task = { args: ['SCRIPT', 'FLUSH'], key: SCRIPT_KEY, producer: null, block: 0 }
    this.perform({ ...task, repeatable: true, expects: 'any' }, () => {})
  }

  #next(): string[] {
    const texts = this.#texts
    if (texts.length === 0 || this.prng.chance(NEW_TEXTS))
      texts.push(randomScript(this.prng, { calls: CALLS }))
    if (texts.length > TEXTS_KEPT) texts.shift()
    return ['EVAL', this.prng.pick(texts), '1', SCRIPT_KEY]
  }

  #stop(): void {
    this.#send({ args: ['EVAL', ENDLESS, '1', `${SCRIPT_KEY}${this.client.id}`] })
  }

  #count(): void {
    const least = this.#done + 1
    this.#begun += 1
    this.#send({ args: ['EVAL', COUNT, '1', `${SCRIPT_KEY}${this.client.id}`] }, end => {
      // A cluster that is not upgraded yet refuses scripts.
      if (end.outcome !== 'ok' || end.reply instanceof Refused) return
      const text = formatPlain(end.reply)
      const [a, b] = Array.isArray(end.reply) ? end.reply : []
      if (a !== b || !(Number(a) >= least && Number(a) <= this.#begun))
        this.stage.violations.push(`a script has counted ${text}, not ${least} to ${this.#begun}`)
      this.#done += 1
    })
  }
}
