// Sends the letters of the queues that this node leads (machine/stream/journal/letters.ts).
//
// A *round* takes one page of one queue's letters for one slot: it reads them, delivers them, and has them forgotten.
// A round that fails is not repeated, since the queue's alarm tells of its letters again each second. Rounds wait in
// one line for each shard, so a shard that is down holds up no other.
//
// The courier acts as the node and not as a user. That gives no user a right, because a report counts only with its
// cell's token, and a recall removes only jobs that name its sender as their parent.

import { isAscii } from '../../../base/ascii.ts'
import type { Database } from '../../../base/database.ts'
import { getOrMake } from '../../../base/get-or-make.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import type { ErrorReply, Reply } from '../../../machine/replies/reply.ts'
import { utf8Of } from '../../../machine/stream/jobs/queue-settings.ts'
import { BATCH_MAX, REPORT_WORDS } from '../../../machine/stream/journal/format.ts'
import {
  RECALL_WORDS,
  wordsOfLetter,
  wordsOfReport,
} from '../../../machine/stream/journal/letters.ts'
import {
  isRecall,
  type Route,
  slotOfRoute,
} from '../../../machine/stream/journal/unsent-letters.ts'
import {
  type Done,
  isTransient,
  type JobCaller,
  JobCommands,
  type JobPorts,
  onSuccess,
  reasonOf,
  type Word,
} from '../commands.ts'
import { Locator } from '../locator.ts'
import { bytesIn, itemsOf, textIn } from '../replies.ts'
import { throughChildren } from './child-pages.ts'

/** The rounds of one line that are under way at a time, and the commands of each. */
const ROUNDS_MAX = 4
const DELIVERIES_MAX = 8
/** A round that has failed keeps its letters for so long, however many new ones come. */
const REST_MS: Ms = 500
const WARN_EVERY_MS: Ms = 60_000

type Round = {
  readonly database: Database
  readonly queue: string
  readonly route: Route
  /** New letters have come since it has read its page. */
  hasNews: boolean
}
type Line = { readonly waiting: Set<Round>; running: number }
type Letter = { readonly key: string; readonly words: readonly string[]; readonly text: string }
/** Letters that travel in one command, or in one series of them. */
type Delivery = { readonly letters: readonly Letter[]; send(done: Done<unknown>): void }

export class Courier {
  readonly #ports: JobPorts
  readonly #caller: Omit<JobCaller, 'database'>
  readonly #rounds = new Map<string, Round>()
  readonly #lines = new Map<string, Line>()
  #warnsAt: Ms = 0

  constructor(ports: JobPorts, caller: Omit<JobCaller, 'database'>) {
    this.#ports = ports
    this.#caller = caller
  }

  /** @param queue the key of a queue or a partition, as latin1 text */
  noteLetters(database: Database, queue: string, routes: readonly Route[]): void {
    for (const route of routes) {
      const id = `${database} ${route} ${queue}`
      const known = this.#rounds.get(id)
      const round = known ?? { database, queue, route, hasNews: true }
      round.hasNews = true
      this.#rounds.set(id, round)
      if (known === undefined) this.#enqueue(round)
    }
  }

  #enqueue(round: Round): void {
    const { route } = round
    // A recall may go to partitions in other shards too, so it must not hold up the reports.
    const name = `${this.#ports.ownerOf(slotOfRoute(route))} ${isRecall(route)}`
    const line = getOrMake(this.#lines, name, () => ({ waiting: new Set<Round>(), running: 0 }))
    line.waiting.add(round)
    this.#ports.clock.soon(() => this.#advance(line))
  }

  #advance(line: Line): void {
    for (const round of line.waiting) {
      if (line.running >= ROUNDS_MAX) return
      line.waiting.delete(round)
      line.running += 1
      const { database, queue, route } = round
      const forget = (): void => void this.#rounds.delete(`${database} ${route} ${queue}`)
      const end: Done<boolean> = hadLetters => {
        commands.close()
        line.running -= 1
        if (isError(hadLetters)) this.#rest(hadLetters, forget)
        else if (hadLetters || round.hasNews) this.#enqueue(round)
        else forget()
        this.#advance(line)
      }
      const commands = new JobCommands(this.#ports, { ...this.#caller, database }, end)
      round.hasNews = false
      carry(commands, round, end)
    }
  }

  #rest(error: ErrorReply, forget: () => void): void {
    const { clock, logger } = this.#ports
    clock.after(REST_MS, forget)
    if (isTransient(error) || clock.monotonic() < this.#warnsAt) return
    this.#warnsAt = clock.monotonic() + WARN_EVERY_MS
    logger.warn({ error: error.text }, 'a queue cannot tell a parent or a child of its jobs yet')
  }
}

/** @param done whether there were letters */
function carry(commands: JobCommands, { queue, route }: Round, done: Done<boolean>): void {
  const source = Buffer.from(queue, 'latin1')
  const take = (reply: Reply): void => {
    const letters = lettersIn(reply)
    const deliveries = (isRecall(route) ? recallsOf : reportsOf)(commands, source, letters)
    deliverAll(deliveries, (kept, error) => {
      const sent = letters.flatMap(letter => (kept.has(letter) ? [] : letter.key))
      const end = (): void => done(error ?? letters.length > 0)
      if (sent.length === 0) end()
      else commands.run(['XJOB', 'SENT', source, ...sent], onSuccess(done, end))
    })
  }
  commands.run(['XJOB', 'LETTERS', source, String(route)], onSuccess(done, take))
}

function lettersIn(reply: Reply): Letter[] {
  const items = itemsOf(reply)
  return Array.from({ length: items.length / 3 }, (_, i) => ({
    key: textIn(items[3 * i]),
    words: wordsOfLetter(bytesIn(items[3 * i + 1]).latin1Slice()),
    text: bytesIn(items[3 * i + 2]).latin1Slice(),
  }))
}

function bytesOf(word: string): Buffer {
  return Buffer.from(word, 'latin1')
}

/** The reports for one queue share commands, and no letter is split over two. */
function reportsOf(commands: JobCommands, source: Buffer, all: readonly Letter[]): Delivery[] {
  const deliveries: Delivery[] = []
  const open = new Map<string, { letters: Letter[]; words: Word[] }>()
  for (const letter of all) {
    const [parent = ''] = letter.words
    const added = wordsOfReport(letter.words, letter.text)
    if (added.length === 0) continue
    let batch = open.get(parent)
    if (batch === undefined || batch.words.length + added.length > BATCH_MAX * REPORT_WORDS) {
      batch = { letters: [], words: [] }
      open.set(parent, batch)
      const { letters, words } = batch
      const head = ['XJOB', 'REPORT', bytesOf(parent), source]
      deliveries.push({ letters, send: done => commands.run([...head, ...words], done) })
    }
    batch.letters.push(letter)
    for (const word of added) batch.words.push(isAscii(word) ? word : bytesOf(word))
  }
  return deliveries
}

function recallsOf(commands: JobCommands, source: Buffer, all: readonly Letter[]): Delivery[] {
  return all
    .filter(({ words }) => words.length === RECALL_WORDS)
    .map(letter => {
      const [queue = '', token = '', tenant = '', marks = '', ...rest] = letter.words
      const parent = [source, ...rest.map(bytesOf)]
      const selection = {
        action: 'REMOVE',
        token,
        marks,
        tenant: bytesOf(tenant),
        rest: parent,
      } as const
      const send = (done: Done<unknown>): void =>
        new Locator(commands, utf8Of(queue)).using<null>(
          (layout, end) =>
            throughChildren(commands, layout, selection, (_, goOn) => goOn(null), end),
          done,
          true,
        )
      return { letters: [letter], send }
    })
}

/** A letter is dropped if its key is no queue, or if only a forged one could have its words. */
function isFutile(error: ErrorReply): boolean {
  return reasonOf(error) === 'WRONGTYPE' || reasonOf(error) === 'ERR'
}

/** @param done gets the letters that have not arrived, and the last reason for that */
function deliverAll(
  deliveries: Delivery[],
  done: (kept: ReadonlySet<Letter>, error: ErrorReply | null) => void,
): void {
  const kept = new Set<Letter>()
  let [open, failure] = [0, null as ErrorReply | null]
  const next = (): void => {
    const delivery = deliveries.shift()
    if (delivery === undefined) {
      if (open === 0) done(kept, failure)
      return
    }
    open += 1
    delivery.send(outcome => {
      open -= 1
      if (isError(outcome) && !isFutile(outcome)) {
        failure = outcome
        // The others would take as long to fail, unless the trouble is this one's own lost block.
        const given = isTransient(outcome) ? [delivery, ...deliveries.splice(0)] : [delivery]
        for (const letter of given.flatMap(({ letters }) => letters)) kept.add(letter)
      }
      next()
    })
    if (open < DELIVERIES_MAX && deliveries.length > 0) next()
  }
  next()
}
