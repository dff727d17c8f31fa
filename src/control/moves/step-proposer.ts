// Proposes the steps that change what a shard owns, one at a time.

import type { Clock } from '../../base/clock.ts'
import { type MoveStep, moveCommand } from '../../base/move-steps.ts'
import type { Index, Ms } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { Requester } from '../../replica/ports.ts'
import type { MovingShard } from './ports.ts'

/** The pause after a step that was refused or lost. */
const AGAIN_MS: Ms = 20

export class StepProposer {
  readonly #clock: Clock
  readonly #shard: MovingShard
  /** Monotonic. Infinity while a step is in flight. */
  #notBefore: Ms = 0

  constructor(clock: Clock, shard: MovingShard) {
    this.#clock = clock
    this.#shard = shard
  }

  get isFree(): boolean {
    return this.#clock.monotonic() >= this.#notBefore
  }

  /** Does nothing unless `isFree`. @param done gets whether the step is known to have taken effect */
  propose(step: MoveStep, done: (isTaken: boolean) => void = () => {}): void {
    if (!this.isFree) return
    const { requests } = this.#shard.replica
    this.#notBefore = Number.POSITIVE_INFINITY
    const requester = requesterOf(isTaken => {
      this.#notBefore = isTaken ? 0 : this.#clock.monotonic() + AGAIN_MS
      done(isTaken)
    })
    if (requests.propose(requester, 0, moveCommand(step), null, false) === null) requests.sealNow()
    else requester.fail(0, 'moved')
  }
}

/** Whether all of entry `index` is applied. A busy replica may end every turn in the middle of a later one. */
export function hasApplied({ applied, isApplying }: MovingShard['replica'], index: Index): boolean {
  return (isApplying ? applied - 1 : applied) >= index
}

/** @param done gets whether there was a reply that is no error */
export function requesterOf(done: (isOk: boolean) => void): Requester<Reply> {
  return {
    closed: false,
    answer: (_tag, reply) => done(reply.kind !== 'error'),
    fail: () => done(false),
  }
}
