// What one shard has for the disk, and the messages that wait for it.
//
// A changed term or vote goes first, also that of a candidate: all messages after the change wait until it is durable
// (raft.md 3.8).

import { assert } from '../base/assert.ts'
import type { ShardId } from '../base/types.ts'
import type { HardState, Message, Ready } from '../raft/message.ts'
import type { ShardWrite } from '../storage/storage.ts'
import type { Host } from './loop/host.ts'

export class Persistence {
  readonly #host: Host
  readonly #shard: ShardId
  /** Sends messages whose ground is durable now. */
  readonly #release: (messages: readonly Message[]) => void
  /** Raft's newest term, vote and commit index. */
  #hard: HardState
  /** What was last handed to storage. Its term is at most that of `#hard`; a commit index alone waits for a write. */
  #written: HardState
  /** What the disk has of it. Its term is at most that of `#written`, and never falls. */
  #durable: HardState

  constructor(
    host: Host,
    shard: ShardId,
    hard: HardState,
    release: (messages: readonly Message[]) => void,
  ) {
    this.#host = host
    this.#shard = shard
    this.#release = release
    this.#hard = hard
    this.#written = hard
    this.#durable = hard
  }

  /** Raft's term, vote or commit index changed. */
  note(hard: HardState): void {
    this.#hard = hard
  }

  /** Whether messages must wait, because the term or the vote is not durable yet. */
  get holds(): boolean {
    const { term, vote } = this.#hard
    return term !== this.#durable.term || vote !== this.#durable.vote
  }

  /**
   * A commit index that no write has carried yet, or null. It need not be durable. But with it
   * a restarted node applies its log at once, without waiting for a leader.
   */
  unwritten(): ShardWrite | null {
    const hard = this.#hard
    if (hard.commit === this.#written.commit || hard.term !== this.#durable.term) return null
    this.#written = hard
    return { shard: this.#shard, hardState: hard, entries: [], snapshot: null }
  }

  /** Hands the news of `ready` to storage. The messages `held` leave once they are durable. */
  persist({ entries, snapshot }: Ready, held: readonly Message[]): void {
    let messages = held
    // Pre-votes promise nothing. So a candidate learns that it can win even if this disk is slow.
    if (!this.holds && held.some(isPreVote)) {
      this.#release(held.filter(isPreVote))
      messages = held.filter(message => !isPreVote(message))
    }
    const hard = this.#hard
    const written = this.#written
    const binding = hard.term !== written.term || hard.vote !== written.vote
    if (entries.length === 0 && snapshot === null && !binding) {
      // A commit index alone needs no disk: a restart with an older one is safe.
      if (messages.length > 0)
        this.#host.persist({ write: null, done: () => this.#release(messages) })
      return
    }
    const changed = binding || hard.commit !== written.commit
    this.#written = hard
    this.#host.persist({
      write: { shard: this.#shard, hardState: changed ? hard : null, entries, snapshot },
      done: () => {
        assert(hard.term >= this.#durable.term, 'the durable term never falls')
        this.#durable = hard
        if (snapshot !== null) this.#host.snapshotKept(this.#shard, snapshot.index)
        this.#release(messages)
      },
    })
  }
}

function isPreVote({ type }: Message): boolean {
  return type === 'pre-vote-response'
}
