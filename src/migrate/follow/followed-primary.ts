// One primary of the source with its present slots: keeps a connection to it, and knows how far the target is.

import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { OperationalError } from '../../base/errors.ts'
import type { Ms, Slot } from '../../base/types.ts'
import type { Load } from '../../load/load.ts'
import type { Position } from '../../machine/load/frames.ts'
import type { Primary, Source } from '../source/source.ts'
import { History } from './history.ts'
import { Psync, type PsyncHost } from './psync.ts'
import { SpoolFile, type SpoolFolder } from './spool.ts'

export type PrimaryStatus = {
  readonly id: string
  readonly address: string
  readonly replid: string
  /** `stale`: there is no connection, or its slots move. */
  readonly phase: 'copying' | 'following' | 'stale'
  /** Offsets in its stream: what this process has, and what all shards of the target have. */
  readonly received: number
  readonly committed: number
  /** How long the oldest byte between the two has waited. */
  readonly lagMs: Ms
}

export type PrimaryPorts = {
  readonly source: Source
  readonly load: Load
  readonly folder: SpoolFolder
  /** Goes into the names of positions, so that other flags need a new copy. */
  readonly selectionText: string
  say(text: string): void
  /** More has come. */
  wake(): void
  /** The primary is another process than before, or a part of its stream is missing. */
  interrupted(event: string): void
  fail(error: unknown): void
}

const RETRY_MS: Ms = 200
const ACKNOWLEDGE_MS: Ms = 1_000

/** The name of the target's positions in the stream of `primary`. With other slots it is another source. */
export function sourceNameOf({ id, slots }: Primary, selectionText: string): string {
  const hash = createHash('sha256').update(JSON.stringify([slots, selectionText]))
  return `${id} ${hash.digest('hex').slice(0, 16)}`
}

export class FollowedPrimary implements PsyncHost {
  readonly name: string
  primary: Primary
  /** Null: the primary has not answered a PSYNC yet. */
  history: History | null = null
  /** Why there is no connection; null: there is one. */
  trouble: string | null = null
  readonly #ports: PrimaryPorts
  readonly #needsCopy: boolean
  #psync: Psync | null = null
  #isClosed = false
  #acknowledged = { offset: -1, at: 0 }

  /** @param needsCopy the target's positions must not be used */
  constructor(primary: Primary, ports: PrimaryPorts, needsCopy: boolean) {
    this.#needsCopy = needsCopy
    this.primary = primary
    this.name = sourceNameOf(primary, ports.selectionText)
    this.#ports = ports
    this.#keepConnected().catch(ports.fail)
  }

  /** Whether the target has all its keys as of some offset. */
  get isCopied(): boolean {
    const awaitsRdb = this.history === null ? this.#needsCopy : this.history.rdb !== null
    return !awaitsRdb && this.#positions().length > 0
  }

  /** The offset that all shards have; 0: none. */
  get committed(): number {
    if (!this.isCopied) return 0
    return this.#positions().reduce((low, { offset }) => Math.min(low, offset), Infinity)
  }

  get status(): PrimaryStatus {
    const { history, committed, isCopied } = this
    const { id, address } = this.primary
    const since = history?.arrivalOf(Math.max(committed, history.start.offset)) ?? null
    const isConnected = isCopied ? this.#psync?.isStreaming === true : this.trouble === null
    return {
      id,
      address,
      replid: history?.replid ?? '',
      phase: isConnected ? (isCopied ? 'following' : 'copying') : 'stale',
      received: history?.received ?? 0,
      committed,
      lagMs: since === null ? 0 : Math.max(0, Date.now() - since),
    }
  }

  owns(slot: Slot): boolean {
    return this.primary.slots?.some(([first, last]) => first <= slot && slot <= last) ?? true
  }

  /** The map has been read again. */
  moveTo(primary: Primary): void {
    this.primary = primary
    if (this.#psync?.address !== primary.address) this.#psync?.close('it is no longer the primary')
  }

  /** WAIT at the source counts this process, so it acknowledges only what the target has. */
  acknowledge(): void {
    const { committed } = this
    const now = performance.now()
    this.history?.release(committed)
    if (committed === this.#acknowledged.offset && now - this.#acknowledged.at < ACKNOWLEDGE_MS)
      return
    this.#acknowledged = { offset: committed, at: now }
    this.#psync?.acknowledge(committed)
  }

  close(): void {
    this.#isClosed = true
    this.#psync?.close('it is not followed any more')
    this.history?.drop()
  }

  known(): readonly Position[] {
    const { history } = this
    if (history === null) return this.#needsCopy ? [] : this.#positions()
    return history.isWhole
      ? [{ ...history.start, replid: history.replid, offset: history.received }]
      : []
  }

  continued(from: Position, replid: string): History {
    this.history ??= new History(this.#ports.folder, from, null)
    this.history.replid = replid
    if (replid !== from.replid)
      this.#ports.interrupted(`${this.primary.address} has restarted or taken over`)
    this.#connected(`goes on at offset ${from.offset}`)
    return this.history
  }

  restarted(start: Position, formerReplid: string): History {
    const { folder } = this.#ports
    const isAgain = this.known().length > 0
    this.history?.drop()
    this.history = new History(folder, start, new SpoolFile(folder, 'rdb'))
    this.history.formerReplid = formerReplid
    this.#connected(
      isAgain ? 'cannot go on at our offset, and sends all keys again' : 'sends all keys',
    )
    this.#ports.interrupted(`${this.primary.address} has restarted or lost its stream`)
    return this.history
  }

  received(): void {
    this.#ports.wake()
  }

  /** One for each shard, or none if a shard has none. */
  #positions(): readonly Position[] {
    const positions = this.#ports.load.positionsOf(this.name)
    return positions.every(position => position !== undefined) ? positions : []
  }

  #connected(text: string): void {
    this.trouble = null
    this.#ports.say(`${this.primary.address} ${text}`)
  }

  async #keepConnected(): Promise<void> {
    for (; !this.#isClosed; await sleep(RETRY_MS)) {
      try {
        this.#psync = await Psync.open(this.#ports.source, this.primary.address, this)
        if (this.#isClosed) this.close()
        await this.#psync.ended
      } catch (error) {
        if (this.#isClosed) return
        if (!(error instanceof OperationalError) || error.code !== 'PEER') throw error
        if (this.trouble === null) this.#ports.say(`${error.message}; trying again`)
        this.trouble = error.message
      }
    }
  }
}
