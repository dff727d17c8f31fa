// Tells the leader of a stream that workers which gave options are running, so that other workers leave those alone.
//
// The workers of one user, group and set of options share an announcer, so its cost does not grow with their number.

import { slotOf } from '../../../base/slot.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import {
  givenGroupOptions,
  type QueueSettings,
} from '../../../machine/stream/jobs/queue-settings.ts'
import type { Cancel } from '../../forwarding/port.ts'
import { isTransient, JobCommands, RETRY_MS, type Word } from '../commands.ts'
import { ANNOUNCE_MS, LOST_MS } from '../running-workers.ts'

export class Announcer {
  /** The leader tells announcers apart by it. */
  readonly name: string
  readonly #commands: JobCommands
  readonly #key: Buffer
  readonly #words: readonly Word[]
  readonly #onClose: () => void
  #workers = 0
  /** When the call of a worker last broke. Monotonic. */
  #lostAt: Ms = Number.NEGATIVE_INFINITY
  /** The shard, leader and level that the last announcement was for. */
  #addressee: string
  /** Ends the announcement that is under way, or the pause before the next. */
  #cancel: Cancel

  constructor(
    { ports, caller }: JobCommands,
    key: Buffer,
    group: string,
    settings: QueueSettings,
    onClose: () => void,
  ) {
    const { account, address, listener, database } = caller
    this.#commands = new JobCommands(ports, { account, address, listener, database }, () => {})
    this.name = Buffer.from(ports.random.bytes(8)).toString('hex')
    this.#key = key
    this.#words = ['XJOB', 'RUNNING', key, group, this.name, JSON.stringify(settings)]
    this.#onClose = onClose
    this.#addressee = this.#currentAddressee
    // The worker's XJOB JOIN is the first announcement.
    this.#cancel = this.#commands.after(ANNOUNCE_MS, () => this.#announce())
  }

  join(): void {
    this.#workers += 1
  }

  /** @param isLost the worker's call has broken, so it may come back */
  leave(isLost: boolean): void {
    const commands = this.#commands
    const now = commands.ports.clock.monotonic()
    if (isLost) this.#lostAt = now
    this.#workers -= 1
    if (this.#workers > 0) return
    this.#cancel()
    this.#onClose()
    const state = now - this.#lostAt < LOST_MS ? 'LOST' : 'ENDED'
    if (commands.sharesQueues) commands.persist([...this.#words, state], () => commands.close())
  }

  /** A new leader knows no worker, so it is told at once. */
  followLeader(): void {
    if (this.#addressee !== this.#currentAddressee) this.#announce()
  }

  get #currentAddressee(): string {
    const { directory, ownerOf } = this.#commands.ports
    const shard = ownerOf(slotOf(this.#key))
    return `${shard} ${directory.leaderOf(shard)} ${directory.map().level}`
  }

  #announce(): void {
    const commands = this.#commands
    const repeatAfter = (ms: Ms): void => {
      this.#cancel = commands.after(ms, () => this.#announce())
    }
    this.#cancel()
    this.#addressee = this.#currentAddressee
    if (!commands.sharesQueues) return
    // A command that is lost on its way may get no reply, so the next one does not wait for it.
    const stop = commands.after(ANNOUNCE_MS, () => this.#announce())
    const cancel = commands.run([...this.#words, 'RUNS'], reply => {
      if (!isError(reply) || !isTransient(reply)) return
      stop()
      repeatAfter(2 * RETRY_MS)
    })
    this.#cancel = () => {
      stop()
      cancel()
    }
  }
}

export class Announcers {
  readonly #byAccount = new WeakMap<object, Map<string, Announcer>>()
  readonly #all = new Set<Announcer>()

  /** The caller must leave it. Null: the worker gives no option that others would reset. */
  join(
    commands: JobCommands,
    key: Buffer,
    group: string,
    settings: QueueSettings,
  ): Announcer | null {
    const given = givenGroupOptions(settings)
    if (given === 0) return null
    const { account, database } = commands.caller
    const own = this.#byAccount.get(account) ?? new Map<string, Announcer>()
    const id = `${database} ${given} ${key.length} ${key.latin1Slice()}${group}`
    const announcer: Announcer =
      own.get(id) ??
      new Announcer(commands, key, group, settings, () => {
        own.delete(id)
        this.#all.delete(announcer)
      })
    this.#byAccount.set(account, own.set(id, announcer))
    this.#all.add(announcer)
    announcer.join()
    return announcer
  }

  followLeaders(): void {
    for (const announcer of this.#all) announcer.followLeader()
  }
}
