// Commands of this node that wait for their outcome in the meta shard.
//
// Each is handed to the leader, and again after a while, because the leader may be gone or may not have heard it. So it
// must take effect once, however often it is in the log. This node finds the outcome in its own replica.

import type { Argv } from '../base/argv.ts'
import type { Clock, Timer } from '../base/clock.ts'
import type { Random } from '../base/random.ts'
import type { Ms } from '../base/types.ts'

export type RepeatPorts = {
  readonly clock: Pick<Clock, 'after' | 'now'>
  readonly random: Random
  /** Hands a command to the leader of the meta shard. It may be lost. @returns false: no leader is known */
  readonly sendToLeader: (command: Argv) => boolean
}

type Open<Note, Outcome> = {
  readonly command: Argv
  readonly note: Note
  readonly done: (outcome: Outcome) => void
  wasSent: boolean
  attemptsLeft: number
  timer: Timer | null
}

/** More than a round trip takes, and less than an election. */
const AGAIN_MS: Ms = 300
/** About five seconds. Clients wait that long for a reply. */
const ATTEMPTS = 16
const ID_BYTES = 16

export class RepeatedCommands<Note, Outcome> {
  readonly #ports: RepeatPorts
  readonly #unanswered: (kind: 'in-doubt' | 'no-leader') => Outcome
  /** By id. */
  readonly #open = new Map<string, Open<Note, Outcome>>()
  /** Tell outcomes. They wait for the end of the turn: a bug in what follows must not look like one in an entry. */
  #ended: (() => void)[] = []

  /** @param unanswered makes the outcome of a command after its last attempt */
  constructor(ports: RepeatPorts, unanswered: (kind: 'in-doubt' | 'no-leader') => Outcome) {
    this.#ports = ports
    this.#unanswered = unanswered
  }

  get size(): number {
    return this.#open.size
  }

  /** A random id for a command, 32 hex digits. */
  drawId(): string {
    return Buffer.from(this.#ports.random.bytes(ID_BYTES)).toString('hex')
  }

  /** @param done is called once */
  begin(id: string, command: Argv, note: Note, done: (outcome: Outcome) => void): void {
    const open = { command, note, done, wasSent: false, attemptsLeft: ATTEMPTS, timer: null }
    this.#open.set(id, open)
    this.#try(id, open)
  }

  /** The open commands. */
  notes(): readonly (readonly [id: string, note: Note])[] {
    return [...this.#open].map(([id, { note }]) => [id, note])
  }

  /** Ends the command `id` if it is open. `settle` tells the outcome. */
  end(id: string, outcome: Outcome): void {
    const open = this.#open.get(id)
    if (open === undefined) return
    this.#open.delete(id)
    open.timer?.cancel()
    this.#ended.push(() => open.done(outcome))
  }

  /** Tells what became of the commands that ended in this turn. */
  settle(): void {
    if (this.#ended.length === 0) return
    const ended = this.#ended
    this.#ended = []
    for (const tell of ended) tell()
  }

  #try(id: string, open: Open<Note, Outcome>): void {
    if (open.attemptsLeft === 0) {
      this.#open.delete(id)
      open.done(this.#unanswered(open.wasSent ? 'in-doubt' : 'no-leader'))
      return
    }
    open.attemptsLeft -= 1
    if (this.#ports.sendToLeader(open.command)) open.wasSent = true
    open.timer = this.#ports.clock.after(AGAIN_MS, () => this.#try(id, open))
  }
}
