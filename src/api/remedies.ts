// What gets a stuck group going, as sequences of commands. The HTTP server and `slotcast ctl` both use them.
//
// `XREADGROUP … >` of a plain group never delivers an entry twice, and a plain group has no dead letters. So a remedy
// that needs either makes the group managed, with the default settings. Those have no lease: a slow worker keeps its
// entries, as before. No remedy loses an entry, wherever it is interrupted, and each can be repeated.

import { nameText } from './display.ts'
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

/** The methods reject with what `run` rejects with, or with RemedyRefused. */
export class Remedies {
  readonly #run: Run
  /** The key and the group. */
  readonly #names: readonly [Arg, Arg]

  constructor(run: Run, key: Arg, group: Arg) {
    this.#run = run
    this.#names = [key, group]
  }

  /** Gives pending entries back: the next read of any worker gets them. Their last delivery does not count. */
  async release(which: { ids: readonly string[] } | { consumer: Arg }): Promise<Outcome> {
    const settings = await this.#settings()
    const isNeeded =
      'ids' in which
        ? await this.#isAnyPending(which.ids)
        : (await this.#pendingOf(which.consumer)) > 0
    if (!isNeeded) return outcome(NOTHING, false, 'No such entry is pending.')
    const madeManaged = await this.#manage(settings)
    const progress =
      'ids' in which
        ? await inSteps(which.ids, STEP, ids => this.#nack('SILENT', ids))
        : await this.#releaseAll(which.consumer)
    const next = settings.isPaused
      ? 'The group is paused, and delivers nothing until it is resumed.'
      : 'Workers receive them on their next read.'
    return outcome(progress, madeManaged, `Nacked ${entries(progress.done)}. ${next}`)
  }

  /** Makes pending entries dead letters, from which `redrive` brings them back. */
  async setAside(ids: readonly string[], reason = REASON): Promise<Outcome> {
    const settings = await this.#settings()
    if (settings.deadLetterKey === null)
      throw new RemedyRefused(
        'this group has no dead-letter stream: set one in the slot of its stream first',
      )
    if (!(await this.#isAnyPending(ids)))
      return outcome(NOTHING, false, 'No such entry is pending.')
    const madeManaged = await this.#manage(settings)
    const progress = await inSteps(ids, LETTERS_STEP, some =>
      this.#nack('FATAL', some, 'REASON', reason),
    )
    const text = `Rejected ${entries(progress.done)}. The dead letters are in ${settings.deadLetterKey}.`
    return outcome(progress, madeManaged, text)
  }

  /** Makes `consumer` the owner of pending entries. Their delivery counts stay. */
  async claim(consumer: Arg, which: { ids: readonly string[] } | { from: Arg }): Promise<Outcome> {
    if ('from' in which && bufferOf(which.from).equals(bufferOf(consumer)))
      throw new RemedyRefused('the consumer already has these entries')
    const { hasLease } = await this.#settings()
    const claim = async (ids: readonly string[], minIdle = 0): Promise<number> => {
      const args = ['XCLAIM', ...this.#names, consumer, String(minIdle), ...ids, 'JUSTID']
      return listOf(await this.#run(args)).length
    }
    const progress =
      'ids' in which ? await inSteps(which.ids, STEP, claim) : await this.#walk(which.from, claim)
    const text = `${nameText(consumer)} has claimed ${entries(progress.done)}. A worker that asks only for new entries gets them ${hasLease ? 'when their lease expires' : 'only if you nack them'}.`
    return outcome(progress, false, progress.done === 0 ? 'No such entry is pending.' : text)
  }

  /** Gives the oldest `count` dead letters to the group again, as new entries. */
  async redrive(count = Number.POSITIVE_INFINITY): Promise<Outcome> {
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
    const text = `Redrove ${entries(done)}.`
    return outcome({ done, remaining }, false, text)
  }

  /** @param force gives its pending entries back first; without it, a consumer that has any is refused */
  async deleteConsumer(consumer: Arg, force: boolean): Promise<Outcome> {
    const name = nameText(consumer)
    const settings = await this.#settings()
    const pending = await this.#pendingOf(consumer)
    if (pending > 0 && !force)
      throw new RemedyRefused(
        `${name} has ${entries(pending)} pending: nack them, or force the deletion`,
      )
    // The consumer may get an entry at any moment. A managed group gives it back, a plain one would drop it. The group
    // stays managed, because another remedy may rely on that meanwhile.
    const madeManaged = await this.#manage(settings)
    const released = pending > 0 ? await this.#releaseAll(consumer) : NOTHING
    if (released.remaining > 0) {
      const text = `Nacked ${entries(released.done)}. ${name} has more.`
      return outcome(released, madeManaged, text)
    }
    const late = numberOf(await this.#run(['XGROUP', 'DELCONSUMER', ...this.#names, consumer]))
    const done = released.done + late
    const text = `${done > 0 ? `Nacked ${entries(done)}. ` : ''}Deleted ${name}.`
    return outcome({ done, remaining: 0 }, madeManaged, text)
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

  async #pendingOf(consumer: Arg): Promise<number> {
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
    return { done, remaining: await this.#pendingOf(consumer) }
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

function outcome(progress: Progress, madeManaged: boolean, text: string): Outcome {
  return { ...progress, madeManaged, text: madeManaged ? `${text} ${MADE_MANAGED}` : text }
}
