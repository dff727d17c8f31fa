// Makes this node match the map in the meta shard.
//
// The leader of the meta shard creates the cluster once all configured nodes have sent their facts, and it
// keeps the addresses and levels of the nodes in the map up to date.

import type { Argv } from '../base/argv.ts'
import { ELASTIC_LEVEL, levelsText } from '../base/level.ts'
import type { Logger } from '../base/log.ts'
import type { Random } from '../base/random.ts'
import type { NodeId } from '../base/types.ts'
import { bootstrapCommand, type MetaMachine, registerCommand } from '../topology/meta-machine.ts'
import { place } from '../topology/placement.ts'
import type { NodeInfo, SlotMap } from '../topology/slot-map.ts'
import { commonLevel, type LevelsOf } from './levels.ts'

export type ReconcilerPorts = {
  readonly random: Random
  readonly logger: Logger
  readonly meta: MetaMachine
  readonly self: NodeInfo
  /** Nodes of the configuration. The cluster is created when all of them are known. */
  readonly members: readonly NodeId[]
  readonly levelsOf: LevelsOf
  readonly shardCount: number
  readonly replicasPerShard: number
  /** Rules of the user `default` of a new cluster; null: it needs no password. */
  readonly defaultRules: string | null
  /** Whether this node leads the meta shard. */
  readonly leadsMeta: () => boolean
  /** @param done called once the command was applied or refused */
  readonly propose: (command: Argv, done: () => void) => void
  /** Is called for a new epoch only: the steps of a move or a change concern no client and no link. */
  readonly mapChanged: (map: SlotMap) => void
}

const CLUSTER_ID_BYTES = 16
/** Facts become part of the map on every node. */
const FACTS_BYTES_MAX = 16 * 1024

export class Reconciler {
  readonly #ports: ReconcilerPorts
  readonly #known = new Map<NodeId, NodeInfo>()
  #proposing = false
  /** The map, a node's facts or the leadership changed since the last check as leader. */
  #due = true
  #led = false
  #toldEpoch = -1

  constructor(ports: ReconcilerPorts) {
    this.#ports = ports
    this.#known.set(ports.self.id, ports.self)
  }

  /** Handles the facts that a peer sent. */
  onNodeInfo(facts: NodeInfo): void {
    this.#known.set(facts.id, facts)
    this.#due = true
    this.reconcile()
  }

  /** Does what has become due. Runs at the end of every turn. */
  reconcile(): void {
    const { meta, mapChanged } = this.#ports
    if (meta.takeChanged()) {
      if (meta.map.epoch !== this.#toldEpoch) mapChanged(meta.map)
      this.#toldEpoch = meta.map.epoch
      this.#due = true
    }
    // Nearly always there is nothing to compare.
    const leads = this.#ports.leadsMeta()
    if (leads && !this.#led) this.#due = true
    this.#led = leads
    if (!leads || this.#proposing || !this.#due) return
    this.#due = false
    this.#lead(meta.map)
  }

  #lead(map: SlotMap): void {
    if (map.epoch === 0) {
      const { members, levelsOf } = this.#ports
      const nodes = members.flatMap(id => this.#known.get(id) ?? [])
      // The facts of a node may arrive before the link to it is up in both directions.
      if (members.some(id => levelsOf(id) === null)) this.#due = true
      else if (nodes.length === members.length) this.#propose(this.#bootstrap(nodes))
      return
    }
    for (const told of this.#known.values()) {
      const facts = map.level < ELASTIC_LEVEL ? told : this.#withLevels(told)
      const listed = map.nodes.get(facts.id)
      if (
        listed === undefined ||
        listed.incarnation !== facts.incarnation ||
        isSameInfo(listed, facts)
      )
        continue
      this.#propose(
        registerCommand(listed.hold === undefined ? facts : { ...facts, hold: listed.hold }),
      )
      return
    }
  }

  #withLevels(facts: NodeInfo): NodeInfo {
    const levels = this.#ports.levelsOf(facts.id)
    return levels === null ? facts : { ...facts, levels }
  }

  #bootstrap(nodes: readonly NodeInfo[]): Argv {
    const { random, shardCount, replicasPerShard, defaultRules, logger } = this.#ports
    const shards = place(nodes, shardCount, replicasPerShard)
    const clusterId = Buffer.from(random.bytes(CLUSTER_ID_BYTES)).toString('hex')
    logger.info(
      { nodes: nodes.length, shards: shards.length, clusterId },
      'bootstrapping the cluster',
    )
    const level = commonLevel(this.#ports.members, this.#ports.levelsOf)
    const bootstrap =
      level < ELASTIC_LEVEL
        ? { clusterId, nodes, shards }
        : { clusterId, nodes: nodes.map(node => this.#withLevels(node)), shards, level }
    return bootstrapCommand(defaultRules === null ? bootstrap : { ...bootstrap, defaultRules })
  }

  #propose(command: Argv): void {
    this.#proposing = true
    this.#ports.propose(command, () => {
      this.#proposing = false
      this.#due = true
      this.reconcile()
    })
  }
}

function isSameInfo(listed: NodeInfo, told: NodeInfo): boolean {
  if (
    told.levels !== undefined &&
    levelsText(told.levels) !== (listed.levels && levelsText(listed.levels))
  )
    return false
  return encodeNodeInfo(listed).equals(encodeNodeInfo(told))
}

/** The facts as nodes send them to each other: a JSON array in a fixed order. */
export function encodeNodeInfo(facts: NodeInfo): Buffer {
  const { id, name, incarnation, hostLabel, resp, grpc, peer, admin } = facts
  const addresses = [resp, grpc, peer, admin].map(({ host, port }) => ({ host, port }))
  return Buffer.from(JSON.stringify([id, name, incarnation, hostLabel, ...addresses]))
}

/** @returns null when the bytes are no valid facts */
export function decodeNodeInfo(bytes: Uint8Array): NodeInfo | null {
  if (bytes.length > FACTS_BYTES_MAX) return null
  let list: unknown
  try {
    list = JSON.parse(Buffer.from(bytes).toString('utf8'))
  } catch {
    return null
  }
  if (!Array.isArray(list) || list.length !== 8 || !Number.isSafeInteger(list[0])) return null
  const [id, name, incarnation, hostLabel, resp, grpc, peer, admin] = list
  return { id, name, incarnation, hostLabel, resp, grpc, peer, admin }
}
