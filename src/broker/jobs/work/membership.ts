// Makes a worker a member of the streams of one queue: joins them, and keeps its options announced until it leaves.

import { KEEPING_LEVEL } from '../../../base/level.ts'
import { isError } from '../../../machine/command.ts'
import type { ErrorReply } from '../../../machine/replies/reply.ts'
import { WORKERS } from '../../../machine/stream/jobs/format.ts'
import type { Cancel } from '../../forwarding/port.ts'
import { type Done, isTransient, isWrongType, onSuccess, RETRY_MS } from '../commands.ts'
import { type Joiner, joinStream, joinWords } from '../set-up.ts'
import type { Announcer, Announcers } from './announcer.ts'
import type { LinkHost, QueueLink } from './link.ts'

export class Membership {
  readonly #host: LinkHost
  readonly #announcers: Announcers
  readonly #onWrongType: (error: ErrorReply) => void
  /** The streams that the worker reads now. */
  #streams = new Map<QueueLink, Announcer | null>()
  /** The streams that may not have the worker's options, because it has resumed or the level has risen. */
  #toRejoin: QueueLink[] = []
  #cancelRejoin: Cancel | null = null
  /** Whether the streams were entered at SHARED_QUEUES_LEVEL, from which on they record what a worker gives. */
  #isRecorded = false
  /** Whether they were entered at KEEPING_LEVEL, from which on a join suspends `keepFinished` beside a retention. */
  #sparesRetention = false
  /** All partitions tell the same, and the worker's log needs it once. */
  readonly #warned = new Set<string>()

  /** @param onWrongType the name of a plain queue may belong to partitions by now */
  constructor(host: LinkHost, announcers: Announcers, onWrongType: (error: ErrorReply) => void) {
    this.#onWrongType = onWrongType
    this.#host = host
    this.#announcers = announcers
  }

  /** @param resumes the worker has joined these streams in an earlier call, so `join` may never be called */
  enter(links: readonly QueueLink[], resumes: boolean): void {
    const { commands, open } = this.#host
    for (const link of links)
      this.#streams.set(link, this.#announcers.join(commands, link.key, open.group, open.settings))
    this.#isRecorded = commands.sharesQueues && !resumes
    this.#sparesRetention = commands.ports.directory.map().level >= KEEPING_LEVEL
    this.followLevel()
  }

  /** @param isLost the call has broken, so the worker may still be running */
  leave(isLost: boolean): void {
    for (const announcer of this.#streams.values()) announcer?.leave(isLost)
    this.#streams = new Map()
    this.#toRejoin = []
    this.#cancelRejoin?.()
    this.#cancelRejoin = null
  }

  join(link: QueueLink, done: Done<null>): void {
    const finish = onSuccess<string[]>(done, warnings => {
      for (const warning of warnings) if (!this.#warned.has(warning)) link.warn(warning)
      for (const warning of warnings) this.#warned.add(warning)
      done(null)
    })
    joinStream(this.#host.commands, this.#joinerOf(link), finish)
  }

  followLevel(): void {
    const { commands, open } = this.#host
    if (!this.#sparesRetention && commands.ports.directory.map().level >= KEEPING_LEVEL) {
      this.#sparesRetention = true
      this.#isRecorded &&= open.settings.keepFinished === undefined
    }
    if (this.#isRecorded || !commands.sharesQueues || this.#streams.size === 0) return
    this.#isRecorded = true
    const givesNothing = Object.values(open.settings).every(
      value => [value ?? []].flat().length === 0,
    )
    // A plain queue is always asked, because its stream may have given way to partitions without a list.
    this.#toRejoin = [...this.#streams.keys()].filter(
      ({ partition }) => partition === null || !givesNothing || open.group !== WORKERS,
    )
    this.#cancelRejoin?.()
    this.#cancelRejoin = commands.after(0, () => this.#rejoinNext())
  }

  /** One stream at a time, beside the reads, because all workers of a node that has failed resume at once. */
  #rejoinNext(): void {
    const { commands, isDraining } = this.#host
    const link = this.#toRejoin.shift()
    if (link === undefined || isDraining) return
    this.#cancelRejoin = commands.run(joinWords(this.#joinerOf(link), true), reply => {
      if (isWrongType(reply) && link.partition === null) this.#onWrongType(reply)
      // The reader meets any other error too, and deals with it.
      else if (!isError(reply) || !isTransient(reply)) this.#rejoinNext()
      else {
        this.#toRejoin.push(link)
        this.#cancelRejoin = commands.after(RETRY_MS, () => this.#rejoinNext())
      }
    })
  }

  #joinerOf(link: QueueLink): Joiner {
    const { group, settings } = this.#host.open
    const announcer = this.#streams.get(link)?.name ?? ''
    return { key: link.key, group, settings, announcer, isPartition: link.partition !== null }
  }
}
