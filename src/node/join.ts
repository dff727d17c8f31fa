// A new node joins its cluster, before it starts (docs/internals/membership.md). Like node.ts, it needs only ports.

import type { Clock } from '../base/clock.ts'
import { OperationalError } from '../base/errors.ts'
import { LEVELS } from '../base/level.ts'
import type { Logger } from '../base/log.ts'
import type { Random } from '../base/random.ts'
import type { Address, Admission, JoinAnswer, JoinRequest } from '../base/roster.ts'
import type { Ms } from '../base/types.ts'
import { formatAddress, type NodeConfig } from '../config/config.ts'
import { type DirectoryLock, lockDataDir, type Processes } from '../storage/data-dir.ts'
import { asOperationalError, type Disk } from '../storage/disk.ts'
import { beginJoining, endJoining, keepAdmission } from '../storage/joining-dir.ts'
import { readBelonging } from '../storage/roster-file.ts'

export type JoinPorts = {
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
  readonly logger: Logger
  readonly processes: Processes
  /** Sends `request` to the member at `address`. `done` may be called late or never, but not before this returns. */
  readonly ask: (address: Address, request: JoinRequest, done: (answer: JoinAnswer) => void) => void
  /** Is told why an attempt has failed. @returns false: give up. Absent: the node asks until it gets a decision. */
  readonly failed?: (reason: string) => boolean
}

/** Null: the directory belongs to a cluster, and the node can start. The code REMOVED: its name is used up. */
type Done = (error: OperationalError | null) => void

const ANSWER_MS: Ms = 4_000
const PAUSE_MS: Ms = 500

/** Asks the members of `node.join` in turn. `done` is called once: at once for a founder or a node that has joined. */
export function joinCluster(ports: JoinPorts, config: NodeConfig, done: Done): void {
  if (config.node.join === undefined) done(null)
  else new Joining(ports, config, done).begin()
}

class Joining {
  readonly #ports: JoinPorts
  readonly #config: NodeConfig
  readonly #done: Done
  /** The last reason that was logged, by position of the address. */
  readonly #logged: string[] = []
  #lock: DirectoryLock | null = null

  constructor(ports: JoinPorts, config: NodeConfig, done: Done) {
    this.#ports = ports
    this.#config = config
    this.#done = done
  }

  begin(): void {
    let request: JoinRequest | null
    try {
      request = this.#prepare()
    } catch (error) {
      this.#end(asOperationalError(error, this.#config.node.dataDir))
      return
    }
    if (request === null) this.#end(null)
    else this.#ask(request, 0)
  }

  /** @returns null: the node has joined before */
  #prepare(): JoinRequest | null {
    const { disk, random, processes } = this.#ports
    const { node, cluster } = this.#config
    const { dataDir } = node
    this.#lock = lockDataDir(disk, dataDir, processes)
    const { identity, roster } = readBelonging(disk, dataDir)
    if (roster !== null) {
      endJoining(disk, dataDir)
      return null
    }
    if (identity === null && disk.exists(`${dataDir}/identity`)) {
      const advice = 'see "A node that lost its data directory" in docs/recovery.md'
      throw new OperationalError('CORRUPT', `${dataDir}/identity is damaged: ${advice}`)
    }
    // A member that has lost only its roster is known by its incarnation. No other directory with data may join.
    const token = identity === null ? (node.join?.token ?? cluster.joinToken) : ''
    if (token === undefined)
      throw new OperationalError(
        'CONFIG',
        'node.join needs node.join_token or its file: `slotcast ctl token` makes one',
      )
    return {
      token,
      cluster: cluster.name,
      node: node.id,
      incarnation: identity?.incarnation ?? beginJoining(disk, dataDir, random),
      hostLabel: node.hostLabel,
      levelMin: LEVELS.min,
      levelMax: LEVELS.max,
      resp: node.resp.advertise,
      grpc: node.grpc.advertise,
      peer: node.peer.advertise,
      admin: node.admin.advertise,
    }
  }

  #ask(request: JoinRequest, position: number): void {
    const { clock, ask, logger, failed } = this.#ports
    const addresses = this.#config.node.join?.addresses ?? []
    const address = addresses[position] as Address
    let isAnswered = false
    const take = (answer: JoinAnswer): void => {
      if (isAnswered) return
      isAnswered = true
      timer.cancel()
      if (answer.kind === 'admitted') {
        this.#end(this.#keep(request, answer))
        return
      }
      const isForeign = answer.kind === 'refused' && request.token === ''
      const why = isForeign
        ? 'the data directory is neither empty nor that of a member'
        : answer.reason
      const reason = `cannot join at ${formatAddress(address)}: ${why}`
      if (answer.kind !== 'later' || failed?.(reason) === false) {
        this.#end(new OperationalError(answer.kind === 'removed' ? 'REMOVED' : 'PEER', reason))
        return
      }
      if (this.#logged[position] !== reason) logger.warn({ reason }, 'asking again')
      this.#logged[position] = reason
      clock.after(PAUSE_MS, () => this.#ask(request, (position + 1) % addresses.length))
    }
    const timer = clock.after(ANSWER_MS, () => take({ kind: 'later', reason: 'no answer' }))
    ask(address, request, take)
  }

  #keep({ incarnation }: JoinRequest, admission: Admission): OperationalError | null {
    const { disk, random, logger } = this.#ports
    const { dataDir: directory } = this.#config.node
    const { segmentBytes } = this.#config.cluster.storage
    try {
      keepAdmission(disk, { directory, incarnation, segmentBytes }, admission, random)
      endJoining(disk, directory)
    } catch (error) {
      return asOperationalError(error, directory)
    }
    logger.info({ as: `n${admission.node}`, clusterId: admission.roster.clusterId }, 'joined')
    return null
  }

  #end(error: OperationalError | null): void {
    this.#lock?.release()
    this.#done(error)
  }
}
