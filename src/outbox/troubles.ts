// What keeps the relay from its work at present. Each cause is logged when it begins, and again while it lasts.

import type { Counter } from '../base/metrics.ts'
import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import type { DatabaseFailure } from './database-failure.ts'

const REPEAT_MS: Ms = 60_000
/** Texts can have the names of queues, so their number needs a limit. */
const LINES_A_MINUTE_MAX = 60

/** Each of these is a kind of query, and has trouble from its failure to its next success. */
const DATABASE_SOURCES = ['lock', 'read', 'survey', 'strays', 'renewal'] as const
export type DatabaseSource = (typeof DATABASE_SOURCES)[number]
type Source =
  DatabaseSource | 'connect' | 'streams' | 'changes' | 'settling' | 'backlog' | 'lock offer'

export class Troubles {
  readonly #errors: Counter
  readonly #clock: RetryClock
  readonly #say: (text: string) => void
  readonly #since = new Map<Source, Ms>()
  readonly #logged = new Map<string, { readonly source: Source; readonly at: Ms }>()

  constructor(errors: Counter, clock: RetryClock, say: (text: string) => void) {
    this.#errors = errors
    this.#clock = clock
    this.#say = say
  }

  get isAny(): boolean {
    return [...this.#since.keys()].some(source => source !== 'backlog' && source !== 'lock offer')
  }

  /** How long any of the sources has had trouble. Null: none has. */
  lastingMs(sources: readonly Source[] = DATABASE_SOURCES): Ms | null {
    const since = sources.reduce(
      (first, it) => Math.min(first, this.#since.get(it) ?? first),
      Infinity,
    )
    return since === Infinity ? null : this.#clock.monotonic() - since
  }

  /** @param isError a call has failed */
  begin(source: Source, text: string, isError = true): void {
    const now = this.#clock.monotonic()
    if (isError) this.#errors.add()
    if (!this.#since.has(source)) this.#since.set(source, now)
    for (const [old, { at }] of this.#logged) if (now - at >= REPEAT_MS) this.#logged.delete(old)
    if (this.#logged.has(text)) return
    const namesQueues = source === 'streams' || source === 'changes'
    if (namesQueues && this.#logged.size >= LINES_A_MINUTE_MAX) return
    this.#logged.set(text, { source, at: now })
    this.#say(text)
  }

  /** @param text is logged if there was trouble */
  end(source: Source, text?: string): void {
    if (!this.#since.delete(source)) return
    for (const [old, logged] of this.#logged) if (logged.source === source) this.#logged.delete(old)
    if (text !== undefined) this.#say(text)
  }

  databaseFailed(source: DatabaseSource, failure: DatabaseFailure): void {
    const effect =
      source === 'renewal'
        ? 'the relay keeps an old connection, since a new one fails at'
        : 'rows wait for'
    this.begin(source, `${effect} ${failure.message}`)
  }

  databaseWorked(source: DatabaseSource): void {
    const others = DATABASE_SOURCES.filter(other => other !== source)
    this.end(source, this.lastingMs(others) === null ? 'the database works again' : undefined)
  }
}
