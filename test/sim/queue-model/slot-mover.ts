// Moves the slots of the queues' keys from shard to shard. No rule allows for that, since clients must not notice.

import { slotOfKey } from '../../../src/base/slot.ts'
import type { Cluster } from '../cluster.ts'
import type { Prng } from '../prng.ts'
import type { Span, Timeline } from './history.ts'

const LOOK_EVERY_US = 20_000

export class SlotMover {
  readonly #cluster: Cluster
  readonly #timeline: Timeline
  readonly #prng: Prng
  readonly #keys: readonly string[]
  /** How likely a move begins at each step. */
  readonly #chance: number

  constructor(cluster: Cluster, timeline: Timeline, prng: Prng, keys: readonly string[]) {
    this.#cluster = cluster
    this.#timeline = timeline
    this.#prng = prng
    this.#keys = keys
    this.#chance = cluster.knobs.shards > 1 ? prng.pick([0, 0, 0.03, 0.1]) : 0
  }

  /** Whether no request is open, and no shard has a copy of another one's slot. */
  get isIdle(): boolean {
    const { map } = this.#cluster
    return map.moves.size === 0 && this.#timeline.moves.at(-1)?.end !== Infinity
  }

  step(): void {
    if (!this.#prng.chance(this.#chance) || !this.isIdle) return
    const { map, knobs } = this.#cluster
    const key = this.#prng.pick(this.#keys)
    const slot = slotOfKey(key)
    const to = ((map.ownerOf(slot) + this.#prng.below(knobs.shards - 1)) % knobs.shards) + 1
    const move = { begin: this.#timeline.now, end: Infinity }
    this.#timeline.moves.push(move)
    this.#timeline.tell('', `the slot of ${key} begins to move to shard ${to}`)
    this.#follow(move, slot, to)
  }

  /** A fault may lose the request or end the move, so the request is repeated until the slot has arrived. */
  #follow(move: Span, slot: number, to: number): void {
    const [cluster, timeline] = [this.#cluster, this.#timeline]
    const { map } = cluster
    if (map.ownerOf(slot) === to && map.moves.size === 0) {
      move.end = timeline.now
      timeline.tell('', 'the slot has moved')
      timeline.count(timeline.hasFault(move) ? 'slot moves under a fault' : 'slot moves')
      return
    }
    if (![...map.requests.values()].some(({ state }) => state === 'open')) {
      const ranges = [{ first: slot, last: slot }]
      cluster.askMeta(this.#prng.pick(cluster.nodes), { kind: 'REQUEST', ranges, to }, () => {})
    }
    cluster.scheduler.after(LOOK_EVERY_US, 0, 'move', () => this.#follow(move, slot, to))
  }
}
