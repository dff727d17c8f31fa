// The messages by which Sentinel tells of a new leader, and of nodes that go down or come back. Each node publishes
// them to its own subscribers, at the data port and at the Sentinel port.

import { type Ms, NO_NODE, type NodeId } from '../../base/types.ts'
import { type Address, clusterNodeId, type NodeRecord } from '../../topology/slot-map.ts'
import type { BrokerPorts } from '../ports.ts'
import type { PubSub } from '../pubsub/pubsub.ts'
import { FOLLOWER_ROLE_WORD, LEADER_WORD, SWITCH_CHANNEL } from '../redis-words.ts'
import type { Session } from '../sessions/session.ts'
import type { LeaderView } from './leader-view.ts'

/** Names that clients have asked for and that are kept. The oldest goes first. */
const NAMES_MAX = 16
const NAME = /^[!-~]{1,128}$/
/**
 * How long the message of SWITCH_CHANNEL waits. ioredis ends for good if it comes while it asks for the leader, and
 * those questions are answered at the moment of the change.
 */
const SWITCH_DELAY_MS: Ms = 500
/** node-redis listens to this channel and not to the other. */
const FOLLOWER_CHANNEL = `+${FOLLOWER_ROLE_WORD}`
const DOWN_CHANNEL = '+sdown'
const UP_CHANNEL = '-sdown'

export class SentinelEvents {
  readonly #ports: BrokerPorts
  readonly #pubsubs: readonly PubSub[]
  readonly #view: LeaderView
  readonly #name: string
  /** Clients ignore a message with another name than theirs, so each name gets one. */
  readonly #asked = new Set<string>()
  #announced: NodeId = NO_NODE
  /** The nodes that were last said to be down. */
  readonly #down = new Set<NodeId>()

  /** @param name the one of the configuration */
  constructor(ports: BrokerPorts, pubsubs: readonly PubSub[], view: LeaderView, name: string) {
    this.#ports = ports
    this.#pubsubs = pubsubs
    this.#view = view
    this.#name = name
  }

  /** A client has asked for the leader of `name`. */
  rememberName(name: string): void {
    if (name === this.#name || !NAME.test(name)) return
    this.#asked.delete(name)
    this.#asked.add(name)
    const [oldest = ''] = this.#asked
    if (this.#asked.size > NAMES_MAX) this.#asked.delete(oldest)
  }

  /**
   * Publishes the messages, unless they have named `leader` last.
   *
   * @param sessions all. Those that subscribe later have found the new leader, and must not leave it for the message.
   */
  announce(leader: NodeId, sessions: Iterable<Session>): void {
    const { nodes } = this.#ports.directory.map()
    const now = nodes.get(leader)?.resp
    if (now === undefined || leader === this.#announced) return
    const former = nodes.get(this.#announced)
    const before = former?.resp ?? now
    this.#announced = leader
    const names = this.#names
    const told = new Set([...sessions].filter(({ subscriptions }) => subscriptions?.total))
    this.#ports.clock.after(SWITCH_DELAY_MS, () => {
      for (const name of names)
        this.#publish(SWITCH_CHANNEL, `${name} ${words(before)} ${words(now)}`, told)
    })
    for (const node of this.#view.followersOf(leader))
      this.#publishInstance(FOLLOWER_CHANNEL, asFollower(node))
    // It was reported as the leader, and is a follower from now on.
    if (former !== undefined && this.#down.has(former.id))
      this.#publishDataNode(DOWN_CHANNEL, former)
  }

  /** Runs at the end of every turn, and tells of nodes that went down or came back. */
  publishNodeChanges(): void {
    const { directory } = this.#ports
    for (const node of directory.map().nodes.values()) {
      const isDown = directory.isDown?.(node.id) === true
      if (isDown === this.#down.has(node.id)) continue
      if (isDown) this.#down.add(node.id)
      else this.#down.delete(node.id)
      const channel = isDown ? DOWN_CHANNEL : UP_CHANNEL
      this.#publishDataNode(channel, node)
      const address = words(this.#view.sentinelAddressOf(node))
      this.#publishInstance(channel, `sentinel ${clusterNodeId(node)} ${address}`)
    }
  }

  get #names(): readonly string[] {
    return [this.#name, ...this.#asked]
  }

  /** Tells of a node as the leader or as a follower. A node without a vote is neither. */
  #publishDataNode(channel: string, node: NodeRecord): void {
    if (node.id === this.#announced) {
      for (const name of this.#names)
        this.#publish(channel, `${LEADER_WORD} ${name} ${words(node.resp)}`)
    } else if (this.#view.shard?.voters.includes(node.id))
      this.#publishInstance(channel, asFollower(node))
  }

  /** Tells of a follower or a Sentinel, which Sentinel names together with its leader. */
  #publishInstance(channel: string, subject: string): void {
    const leader = this.#ports.directory.map().nodes.get(this.#announced)?.resp
    if (leader === undefined) return
    for (const name of this.#names) this.#publish(channel, `${subject} @ ${name} ${words(leader)}`)
  }

  #publish(channel: string, message: string, only?: ReadonlySet<Session>): void {
    for (const pubsub of this.#pubsubs) pubsub.publishHere(channel, message, only)
  }
}

function asFollower({ resp }: NodeRecord): string {
  return `${FOLLOWER_ROLE_WORD} ${resp.host}:${resp.port} ${words(resp)}`
}

function words({ host, port }: Address): string {
  return `${host} ${port}`
}

/** Whether the client takes this node for a Sentinel: it listens to these messages, or has just asked one's command. */
export function talksToSentinel({ subscriptions, lastCommand }: Session): boolean {
  if (subscriptions === null || subscriptions.total === 0)
    return lastCommand.startsWith('sentinel|')
  return [...subscriptions.channels, ...subscriptions.patterns].some(
    ({ name }) => name === SWITCH_CHANNEL || name === FOLLOWER_CHANNEL,
  )
}
