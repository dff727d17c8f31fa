// What gets a stuck group going, as sequences of commands. The HTTP server and `slotcast ctl` both use them.
//
// `XREADGROUP … >` of a plain group never delivers an entry twice, and a plain group has no dead letters. So a remedy
// that needs either makes the group managed, with the default settings. Those have no lease: a slow worker keeps its
// entries, as before. No remedy loses an entry, wherever it is interrupted, and each can be repeated.

import { nameText } from './display.ts'
import { onParts, type Part, type Parts, sumOf } from './parts.ts'
import { PASSED_OVER } from './retries.ts'
import type { Outcome } from './schemas/groups.ts'
import { type Arg, bufferOf, fieldsOf, listOf, numberOf, type Run, textOf } from './value.ts'

/** The most entries that one command handles. */
const STEP = 1_000
/** Each dead letter is a copy of its entry. */
const LETTERS_STEP = 100
/** The most steps that one call takes. */
const STEPS_MAX = 20
/** Dead letters that one XGROUP REDRIVE looks at. */
const SEARCHED = 10_000
/** Names a setting and its default: the group becomes managed, and nothing else changes. */
const DEFAULT_SETTING = ['HISTORY', '0']
/** An entry with a shorter idle time cannot be told from one that another consumer has just got. */
const FRESH_MS = 1_000
const REASON = 'rejected by an operator'

const MADE_MANAGED =
  'The group is now managed, with default settings and no lease, because a plain group can neither redeliver entries nor keep dead letters.'

/** The remedy would not be safe or cannot work. Nothing has changed. */
export class RemedyRefused extends Error {}

type Settings = {
  readonly isManaged: boolean
  readonly isPaused: boolean
  readonly hasLease: boolean
  readonly deadLetters: number
  /** Null: the stream's name allows no companion. */
  readonly deadLetterKey: string | null
}

type Progress = Pick<Outcome, 'done' | 'remaining'>

const NOTHING: Progress = { done: 0, remaining: 0 }

/** What a remedy has done to one stream. `say` words the progress in all partitions. */
type Result = Omit<Outcome, 'text'> & { readonly say: (total: Progress) => string }
type Ids = { readonly ids: readonly string[] }

const NOT_PENDING = result(NOTHING, false, () => 'No such entry is pending.')

/** For a stream or a partitioned queue. The methods reject as `run` does, or with RemedyRefused or PartsRefused. */
export class Remedies {
  readonly #run: Run
  readonly #key: Arg
  readonly #in: (part: Part) => StreamRemedies

  constructor(run: Run, key: Arg, group: Arg) {
    this.#run = run
    this.#key = key
    this.#in = part => new StreamRemedies(run, part.key, group)
  }

  /** Gives pending entries back: the next read of any worker gets them. Their last delivery does not count. */
  release(which: Ids | { consumer: Arg }): Promise<Outcome> {
    return this.#apply(parts =>
      'ids' in which
        ? parts.eachWith(which.ids, (part, ids) => this.#in(part).release({ ids }))
        : parts.each(part => this.#in(part).release(which)),
    )
  }

  /** Makes pending entries dead letters, from which `redrive` brings them back. */
  setAside(ids: readonly string[], reason = REASON): Promise<Outcome> {
    return this.#apply(parts =>
      parts.eachWith(ids, (part, own) => this.#in(part).setAside(own, reason, parts.count === 0)),
    )
  }

  /** Makes `consumer` the owner of pending entries. Their delivery counts stay. */
  claim(consumer: Arg, which: Ids | { from: Arg }): Promise<Outcome> {
    return this.#apply(parts =>
      'ids' in which
        ? parts.eachWith(which.ids, (part, ids) => this.#in(part).claim(consumer, { ids }))
        : parts.each(part => this.#in(part).claim(consumer, which)),
    )
  }

  /** Gives the first `count` dead letters to the group again, as new entries. */
  redrive(count = Number.POSITIVE_INFINITY): Promise<Outcome> {
    let left = count
    const redrive = async (part: Part): Promise<Result> => {
      const own = await this.#in(part).redrive(left)
      left -= own.done + own.remaining
      return own
    }
    return this.#apply(parts =>
      Number.isFinite(count) ? parts.inTurn(redrive) : parts.each(redrive),
    )
  }

  /** @param force gives its pending entries back first; without it, a consumer that has any is refused */
  deleteConsumer(consumer: Arg, force: boolean): Promise<Outcome> {
    return this.#apply(async parts => {
      const pending = sumOf(await parts.each(part => this.#in(part).pendingOf(consumer)))
      if (pending > 0 && !force)
        throw new RemedyRefused(
          `${nameText(consumer)} has ${entries(pending)} pending: nack them, or force the deletion`,
        )
      return parts.each(part => this.#in(part).deleteConsumer(consumer, pending > 0))
    })
  }

  async #apply(remedy: (parts: Parts) => Promise<Result[]>): Promise<Outcome> {
    const results = await onParts(this.#run, this.#key, remedy)
    const total = {
      done: sumOf(results.map(({ done }) => done)),
      remaining: sumOf(results.map(({ remaining }) => remaining)),
      madeManaged: results.some(({ madeManaged }) => madeManaged),
    }
    const text = (results.find(each => each !== NOT_PENDING) ?? NOT_PENDING).say(total)
    return { ...total, text: total.madeManaged ? `${text} ${MADE_MANAGED}` : text }
  }
}

class StreamRemedies {
  readonly #run: Run
  /** The key and the group. */
  readonly #names: readonly [Arg, Arg]

  constructor(run: Run, key: Arg, group: Arg) {
    this.#run = run
    this.#names = [key, group]
  }

  async release(which: Ids | { consumer: Arg }): Promise<Result> {
    const settings = await this.#settings()
    const isNeeded =
      'ids' in which
        ? await this.#isAnyPending(which.ids)
        : (await this.pendingOf(which.consumer)) > 0
    if (!isNeeded) return NOT_PENDING
    const madeManaged = await this.#manage(settings)
    const progress =
      'ids' in which
        ? await inSteps(which.ids, STEP, ids => this.#nack('SILENT', ids))
        : await this.#releaseAll(which.consumer)
    const next = settings.isPaused
      ? 'The group is paused, and delivers nothing until it is resumed.'
      : 'Workers receive them on their next read.'
    return result(progress, madeManaged, ({ done }) => `Nacked ${entries(done)}. ${next}`)
  }

  async setAside(ids: readonly string[], reason: string, namesKey: boolean): Promise<Result> {
    const settings = await this.#settings()
    if (settings.deadLetterKey === null)
      throw new RemedyRefused(
        'this group has no dead-letter stream: set one in the slot of its stream first',
      )
    if (!(await this.#isAnyPending(ids))) return NOT_PENDING
    const madeManaged = await this.#manage(settings)
    const progress = await inSteps(ids, LETTERS_STEP, some =>
      this.#nack('FATAL', some, 'REASON', reason),
    )
    const place = namesKey ? ` The dead letters are in ${settings.deadLetterKey}.` : ''
    return result(progress, madeManaged, ({ done }) => `Rejected ${entries(done)}.${place}`)
  }

  async claim(consumer: Arg, which: Ids | { from: Arg }): Promise<Result> {
    if ('from' in which && bufferOf(which.from).equals(bufferOf(consumer)))
      throw new RemedyRefused('the consumer already has these entries')
    const { hasLease } = await this.#settings()
    const claim = async (ids: readonly string[], minIdle = 0): Promise<number> => {
      const args = ['XCLAIM', ...this.#names, consumer, String(minIdle), ...ids, 'JUSTID']
      return listOf(await this.#run(args)).length
    }
    const progress =
      'ids' in which ? await inSteps(which.ids, STEP, claim) : await this.#walk(which.from, claim)
    const say = ({ done }: Progress): string =>
      done === 0
        ? NOT_PENDING.say(NOTHING)
        : `${nameText(consumer)} has claimed ${entries(done)}. A worker that asks only for new entries gets them ${hasLease ? 'when their lease expires' : 'only if you nack them'}.`
    return result(progress, false, say)
  }

  async redrive(count: number): Promise<Result> {
    const { deadLetters } = await this.#settings()
    const wanted = Math.min(count, deadLetters)
    let done = 0
    // Groups may share a dead-letter stream. A command that finds only those of others answers 0 and searches on.
    let missesLeft = Math.ceil(deadLetters / SEARCHED) + 1
    for (let step = 0; step < STEPS_MAX && done < wanted && missesLeft > 0; step += 1) {
      const most = String(Math.min(STEP, wanted - done))
      const moved = numberOf(await this.#run(['XGROUP', 'REDRIVE', ...this.#names, 'COUNT', most]))
      done += moved
      if (moved === 0) missesLeft -= 1
    }
    const remaining = missesLeft === 0 || done === 0 ? 0 : wanted - done
    const why = missesLeft === 0 ? ` ${PASSED_OVER}` : ''
    return result({ done, remaining }, false, total => `Redrove ${entries(total.done)}.${why}`)
  }

  async deleteConsumer(consumer: Arg, hasPending: boolean): Promise<Result> {
    const name = nameText(consumer)
    const settings = await this.#settings()
    // The consumer may get an entry at any moment. A managed group gives it back, a plain one would drop it. The group
    // stays managed, because another remedy may rely on that meanwhile.
    const madeManaged = await this.#manage(settings)
    const released = hasPending ? await this.#releaseAll(consumer) : NOTHING
    const say = ({ done, remaining }: Progress): string =>
      (done > 0 ? `Nacked ${entries(done)}. ` : '') +
      (remaining > 0 ? `${name} has more.` : `Deleted ${name}.`)
    if (released.remaining > 0) return result(released, madeManaged, say)
    const late = numberOf(await this.#run(['XGROUP', 'DELCONSUMER', ...this.#names, consumer]))
    return result({ done: released.done + late, remaining: 0 }, madeManaged, say)
  }

  async #settings(): Promise<Settings> {
    const fields = fieldsOf(await this.#run(['XINFO', 'SETTINGS', ...this.#names]))
    const deadLetterKey = fields.get('deadletter') ?? null
    return {
      isManaged: numberOf(fields.get('managed')) === 1,
      isPaused: numberOf(fields.get('paused')) === 1,
      hasLease: numberOf(fields.get('lease')) > 0,
      deadLetters: numberOf(fields.get('dead')),
      deadLetterKey: deadLetterKey === null ? null : nameText(bufferOf(deadLetterKey)),
    }
  }

  /** @returns whether the group was plain */
  async #manage({ isManaged }: Settings): Promise<boolean> {
    if (!isManaged) await this.#run(['XGROUP', 'CFGSET', ...this.#names, ...DEFAULT_SETTING])
    return !isManaged
  }

  async #isAnyPending(ids: readonly string[]): Promise<boolean> {
    for (const id of ids) {
      const exact = id.includes('-') ? id : `${id}-0`
      const found = await this.#run(['XPENDING', ...this.#names, exact, exact, '1'])
      if (listOf(found).length > 0) return true
    }
    return false
  }

  async pendingOf(consumer: Arg): Promise<number> {
    const [, , , owners] = listOf(await this.#run(['XPENDING', ...this.#names]))
    const wanted = bufferOf(consumer)
    const owner = listOf(owners).find(pair => bufferOf(listOf(pair)[0]).equals(wanted))
    return numberOf(listOf(owner)[1])
  }

  async #nack(mode: string, ids: readonly string[], ...options: readonly Arg[]): Promise<number> {
    const args = ['XNACK', ...this.#names, mode, 'IDS', String(ids.length), ...ids, ...options]
    return numberOf(await this.#run(args))
  }

  #releaseAll(consumer: Arg): Promise<Progress> {
    return this.#walk(consumer, ids => this.#nack('SILENT', ids, 'OWNER', consumer))
  }

  /**
   * Goes through the pending entries of a consumer once, in steps.
   *
   * @param handle gets IDs, and the shortest of their idle times in ms. It returns how many it has handled
   */
  async #walk(
    consumer: Arg,
    handle: (ids: readonly string[], minIdle: number) => Promise<number>,
  ): Promise<Progress> {
    let done = 0
    let start = '-'
    for (let step = 0; step < STEPS_MAX; step += 1) {
      const reply = await this.#run([
        'XPENDING',
        ...this.#names,
        start,
        '+',
        String(STEP),
        consumer,
      ])
      const rows = listOf(reply).map(listOf)
      for (const some of Map.groupBy(rows, row => numberOf(row[2]) < FRESH_MS).values()) {
        const ids = some.map(([id]) => textOf(id))
        const minIdle = some.reduce((least, row) => Math.min(least, numberOf(row[2])), Infinity)
        // The clocks that measure it for a read and for a write may differ a little.
        done += await handle(ids, Math.floor(minIdle / 2))
      }
      if (rows.length < STEP) return { done, remaining: 0 }
      start = `(${textOf(rows.at(-1)?.[0])}`
    }
    return { done, remaining: await this.pendingOf(consumer) }
  }
}

async function inSteps(
  ids: readonly string[],
  size: number,
  handle: (ids: readonly string[]) => Promise<number>,
): Promise<Progress> {
  const distinct = [...new Set(ids)]
  let done = 0
  for (let at = 0; at < distinct.length; at += size)
    done += await handle(distinct.slice(at, at + size))
  return { done, remaining: 0 }
}

function entries(count: number): string {
  return `${count} ${count === 1 ? 'entry' : 'entries'}`
}

function result(progress: Progress, madeManaged: boolean, say: Result['say']): Result {
  return { ...progress, madeManaged, say }
}
