// Gets one extent for a replica that lacks it or has it damaged: asks one peer after the other, until the sound blocks
// of all copies make the whole file.

import type { Timer } from '../../base/clock.ts'
import type { Index, Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import { flawsOf, INDEX, mended } from '../../machine/stream/extents/extent-file.ts'
import { type ExtentMessage, encodeMessage, PART_BYTES } from './message.ts'
import type { ExtentPorts } from './ports.ts'

const PARTS_IN_FLIGHT = 4
const CHECK_MS: Ms = 50
/** Parts without an answer for so long are asked for again, and after the second time the next peer is. */
const RESEND_MS: Ms = 2_000
const SILENT_MS: Ms = 5_000
/** The same for a peer that says that its disk hangs. Writes may wait for the result. */
const STUCK_MS: Ms = 500

export type DownloadResult = {
  /** The best file that could be made, and its damaged parts. Null: no copy has a sound index. */
  readonly file: Buffer | null
  readonly flaws: readonly number[]
  /** Whether it has more than the file on this disk. */
  readonly isBetter: boolean
  /** The peers that have sent all that they have of it, and have not removed it. */
  readonly exhausted: readonly NodeId[]
  /** Whether all other replicas have answered. */
  readonly isFinal: boolean
  /** The newest snapshot for which a peer has removed the file, or after which it may write it; 0: none. */
  readonly droppedAt: Index
}

/** The copy of one peer. */
type Copy = {
  readonly peer: NodeId
  readonly bytes: Buffer
  /** The parts that have not come, and when each may be asked for. Monotonic. */
  readonly missing: Map<number, Ms>
  heardAt: Ms
}

export class Download {
  readonly shard: ShardId
  readonly extent: Extent
  readonly #ports: ExtentPorts
  readonly #peers: NodeId[]
  readonly #done: (result: DownloadResult) => void
  #result: DownloadResult = {
    file: null,
    flaws: [],
    isBetter: false,
    exhausted: [],
    isFinal: true,
    droppedAt: 0,
  }
  /** What has come before a sound index did. */
  #unchecked: Buffer[] = []
  /** Number of damaged parts of the own file. */
  #ownFlaws = Infinity
  #copy: Copy | null = null
  #timer: Timer | null = null
  #isOver = false

  /** @param peers in the order in which they are asked, except that unfit ones come last */
  constructor(
    ports: ExtentPorts,
    { shard, extent, peers }: { shard: ShardId; extent: Extent; peers: readonly NodeId[] },
    done: (result: DownloadResult) => void,
  ) {
    this.#ports = ports
    this.shard = shard
    this.extent = extent
    const rankOf = (peer: NodeId): number => Number(ports.conditionOf(peer) !== 'fit')
    this.#peers = peers.toSorted((a, b) => rankOf(a) - rankOf(b))
    this.#done = done
  }

  /**
   * The own file comes first: most of it is sound, and a read may have failed only once.
   *
   * @param cached what was read of it earlier. Writes in the log may have passed the screen on those blocks
   */
  begin(cached: Buffer | null): void {
    const { name, size } = this.extent
    if (cached !== null) this.#unchecked = [cached]
    this.#ports.storage.extents.read(this.shard, name, 0, size, bytes => {
      if (this.#isOver) return
      const flaws = flawsOf(this.extent, bytes)
      if (!flaws.includes(INDEX)) this.#ownFlaws = flaws.length
      this.#add(bytes)
    })
  }

  cancel(): void {
    this.#isOver = true
    this.#copy = null
    this.#timer?.cancel()
  }

  receive(from: NodeId, { kind, number, bytes }: ExtentMessage): void {
    const copy = this.#copy
    if (copy?.peer !== from) return
    const now = this.#ports.clock.monotonic()
    copy.heardAt = now
    if (kind === 'absent') {
      this.#result = { ...this.#result, droppedAt: Math.max(this.#result.droppedAt, number) }
      if (number === 0) this.#noteExhausted(from)
      this.#askNextPeer()
    } else if (!copy.missing.has(number)) return
    else if (kind === 'busy') copy.missing.set(number, now + CHECK_MS)
    else {
      const at = number * PART_BYTES
      copy.missing.delete(number)
      copy.bytes.set(bytes?.subarray(0, copy.bytes.length - at) ?? [], at)
      if (copy.missing.size === 0) this.#addCopy(copy)
      else this.#request(copy, now)
    }
  }

  #noteExhausted(peer: NodeId): void {
    this.#result = { ...this.#result, exhausted: [...this.#result.exhausted, peer] }
  }

  /** A peer sends its file unchecked, so it may not know of the damage. */
  #addCopy({ peer, bytes }: Copy): void {
    const { shard, extent } = this
    if (flawsOf(extent, bytes).length === 0) {
      this.#result = { ...this.#result, file: bytes, flaws: [], isBetter: true }
      this.#end()
      return
    }
    this.#ports.send(peer, encodeMessage({ kind: 'damaged', shard, name: extent.name, number: 0 }))
    this.#noteExhausted(peer)
    this.#add(bytes)
  }

  #add(bytes: Buffer): void {
    const { extent } = this
    const best = this.#result.file
    const copies = [bytes, ...this.#unchecked, ...(best === null ? [] : [best])]
    const file = mended(extent, copies)
    this.#unchecked = file === null ? copies : []
    const flaws = file === null ? [INDEX] : flawsOf(extent, file)
    const isBetter = file !== null && flaws.length < this.#ownFlaws
    this.#result = { ...this.#result, file, flaws, isBetter }
    if (flaws.length === 0) this.#end()
    else this.#askNextPeer()
  }

  #askNextPeer(): void {
    const peer = this.#peers.shift()
    if (peer === undefined) {
      this.#end()
      return
    }
    const { size } = this.extent
    const parts = Array.from({ length: Math.ceil(size / PART_BYTES) }, (_, i) => [i, 0] as const)
    const heardAt = this.#ports.clock.monotonic()
    this.#copy = { peer, bytes: Buffer.alloc(size), missing: new Map(parts), heardAt }
    this.#check(this.#copy)
  }

  #check(copy: Copy): void {
    const { clock, isUp, conditionOf } = this.#ports
    const now = clock.monotonic()
    this.#timer?.cancel()
    const condition = conditionOf(copy.peer)
    const patience = condition === 'stuck' || condition === 'shut-and-stuck' ? STUCK_MS : SILENT_MS
    if (!isUp(copy.peer) || now - copy.heardAt > patience) {
      this.#result = { ...this.#result, isFinal: false }
      this.#askNextPeer()
      return
    }
    this.#request(copy, now)
    this.#timer = clock.after(CHECK_MS, () => this.#check(copy))
  }

  #request({ peer, missing }: Copy, now: Ms): void {
    const { shard, extent } = this
    for (const [number, notBefore] of [...missing].slice(0, PARTS_IN_FLIGHT)) {
      if (now < notBefore) continue
      missing.set(number, now + RESEND_MS)
      this.#ports.send(peer, encodeMessage({ kind: 'request', shard, name: extent.name, number }))
    }
  }

  #end(): void {
    this.cancel()
    this.#done(this.#result)
  }
}
