// What a node knows of the jobs that wait in one stream, for workers that have several streams.
//
// The workers of one user and group share it, and with it one PEEK. They read only while it promises something, so idle
// ones send no commands.

import { slotOf } from '../../../base/slot.ts'
import type { Ms } from '../../../base/types.ts'
import { LOCAL_PEEKER } from '../../../machine/blocking-queues.ts'
import type { ErrorReply, Reply } from '../../../machine/replies/reply.ts'
import { JobCommands, RETRY_MS, type Word } from '../commands.ts'
import { itemsOf, numberIn } from '../replies.ts'

/** How often an empty stream is read below JOBS_LEVEL, which has no PEEK. */
export const POLL_MS: Ms = 250

export interface BacklogReader {
  /** There may be jobs. */
  offer(): void
  /** @param error null: the stream answers again */
  peekFailed(error: ErrorReply | null): void
}

export class Backlog {
  /** About how many jobs wait, beside those that are being read. */
  estimate = 1
  /** Whoever has read last comes last. */
  readonly #readers = new Set<BacklogReader>()
  readonly #commands: JobCommands
  readonly #key: Buffer
  readonly #group: string
  readonly #onClose: () => void
  /** Jobs that reads in flight have asked for. */
  #asked = 0
  #isPeeking = false
  #isFailing = false

  constructor({ ports, caller }: JobCommands, key: Buffer, group: string, onClose: () => void) {
    const { account, address, listener, database } = caller
    this.#commands = new JobCommands(ports, { account, address, listener, database }, error =>
      this.#fail(error),
    )
    this.#key = key
    this.#group = group
    this.#onClose = onClose
  }

  join(reader: BacklogReader): void {
    this.#readers.add(reader)
  }

  leave(reader: BacklogReader): void {
    if (!this.#readers.delete(reader) || this.#readers.size > 0) return
    this.#commands.close()
    this.#onClose()
  }

  beginRead(reader: BacklogReader, count: number): void {
    this.#asked += count
    this.estimate = Math.max(0, this.estimate - count)
    this.#readers.delete(reader)
    this.#readers.add(reader)
  }

  /** @param left what the read has left; 0 if it has failed or is overdue */
  endRead(count: number, left: number): void {
    this.#asked -= count
    this.estimate = Math.max(0, left - this.#asked)
    this.#commands.soon(() => this.#proceed())
  }

  #proceed(): void {
    if (this.estimate > 0) {
      for (const reader of [...this.#readers]) if (this.estimate > 0) reader.offer()
    } else if (this.#asked === 0 && !this.#isPeeking) this.#peek()
  }

  #peek(): void {
    const commands = this.#commands
    const { self, directory, ownerOf } = commands.ports
    // By it the leader knows whose turn it is (replica/blocking/hints.ts).
    const name =
      directory.leaderOf(ownerOf(slotOf(this.#key))) === self ? LOCAL_PEEKER : `@n${self}`
    const wordsOf = (blocks: boolean): Word[] => {
      // An endless wait would not tell that a failure is over. Without BLOCK it would need a log entry.
      const block = ['BLOCK', blocks && !this.#isFailing ? '0' : '1']
      return ['XREADGROUP', 'GROUP', this.#group, name, 'PEEK', ...block, 'STREAMS', this.#key, '>']
    }
    this.#isPeeking = true
    if (!commands.isUpgraded) commands.after(POLL_MS, () => this.#found(1))
    else
      commands.wait(wordsOf, reply =>
        reply.kind === 'error' ? this.#fail(reply) : this.#found(countIn(reply)),
      )
  }

  #found(count: number): void {
    if (this.#isFailing) for (const reader of [...this.#readers]) reader.peekFailed(null)
    this.#isPeeking = false
    this.#isFailing = false
    this.estimate = count
    this.#proceed()
  }

  #fail(error: ErrorReply): void {
    this.#commands.after(this.#isFailing ? POLL_MS : RETRY_MS, () => this.#peek())
    this.#isFailing = true
    for (const reader of [...this.#readers]) reader.peekFailed(error)
  }
}

/** Below PARTITIONS_LEVEL the reply may have no count. */
function countIn(reply: Reply): number {
  const [key, told] = itemsOf(reply)
  return key === undefined ? 0 : numberIn(itemsOf(told)[0]) || 1
}

export class Backlogs {
  readonly #byAccount = new WeakMap<object, Map<string, Backlog>>()

  /** The caller must join it. */
  open(commands: JobCommands, key: Buffer, group: string): Backlog {
    const { account, database } = commands.caller
    const all = this.#byAccount.get(account) ?? new Map<string, Backlog>()
    const id = `${database} ${key.length} ${key.latin1Slice()}${group}`
    const backlog = all.get(id) ?? new Backlog(commands, key, group, () => all.delete(id))
    this.#byAccount.set(account, all.set(id, backlog))
    return backlog
  }
}
