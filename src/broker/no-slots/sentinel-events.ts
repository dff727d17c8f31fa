// The messages by which Sentinel tells of a new leader, and of nodes that go down or come back. Each node publishes
// them to its own subscribers, at the data port and at the Sentinel port.

import { addressFor, type ClientAddress, type ListenerName } from '../../base/listener.ts'
import { type Ms, NO_NODE, type NodeId } from '../../base/types.ts'
import { nodeFor } from '../../topology/listeners.ts'
import { clusterNodeId, type NodeRecord } from '../../topology/slot-map.ts'
import { directoryFor } from '../listener-contexts.ts'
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

/** The text of a message about the leader called `name`, with the addresses of `listener`. */
type Wording = (name: string, listener: ListenerName) => string

type EventsContext = {
  readonly ports: BrokerPorts
  readonly sessions: ReadonlyMap<number, Session>
}

export class SentinelEvents {
  readonly #ports: BrokerPorts
  readonly #sessions: EventsContext['sessions']
  readonly #pubsubs: readonly PubSub[]
  readonly #view: LeaderView
  readonly #name: string
  /** Clients ignore a message with another name than theirs, so each name gets one. */
  readonly #asked = new Set<string>()
  #announced: NodeId = NO_NODE
  /** The nodes that were last said to be down. */
  readonly #down = new Set<NodeId>()

  /** @param name the one of the configuration */
  constructor(
    { ports, sessions }: EventsContext,
    pubsubs: readonly PubSub[],
    view: LeaderView,
    name: string,
  ) {
    this.#ports = ports
    this.#sessions = sessions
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

  /** Publishes the messages, unless they have named `leader` last. */
  announce(leader: NodeId): void {
    const { nodes } = this.#ports.directory.map()
    const now = nodes.get(leader)?.resp
    if (now === undefined || leader === this.#announced) return
    const former = nodes.get(this.#announced)
    const before = former?.resp ?? now
    this.#announced = leader
    const names = this.#names
    // Those that subscribe later have found the new leader, and must not leave it for the message.
    const told = this.#subscribers()
    this.#ports.clock.after(SWITCH_DELAY_MS, () => {
      const wording: Wording = (name, listener) =>
        `${name} ${words(before, listener)} ${words(now, listener)}`
      this.#publish(SWITCH_CHANNEL, wording, names, told)
    })
    for (const node of this.#view.followersOf(leader))
      this.#publishInstance(FOLLOWER_CHANNEL, listener => asFollower(nodeFor(node, listener)))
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
      this.#publishInstance(channel, listener => {
        const seen = directoryFor(directory, listener)
        const address = this.#view.sentinelAddressOf(nodeFor(node, listener), seen)
        return `sentinel ${clusterNodeId(node)} ${words(address)}`
      })
    }
  }

  get #names(): readonly string[] {
    return [this.#name, ...this.#asked]
  }

  /** Tells of a node as the leader or as a follower. A node without a vote is neither. */
  #publishDataNode(channel: string, node: NodeRecord): void {
    if (node.id === this.#announced) {
      this.#publish(
        channel,
        (name, listener) => `${LEADER_WORD} ${name} ${words(node.resp, listener)}`,
      )
    } else if (this.#view.shard?.voters.includes(node.id))
      this.#publishInstance(channel, listener => asFollower(nodeFor(node, listener)))
  }

  /** Tells of a follower or a Sentinel, which Sentinel names together with its leader. */
  #publishInstance(channel: string, subject: (listener: ListenerName) => string): void {
    const leader = this.#ports.directory.map().nodes.get(this.#announced)?.resp
    if (leader === undefined) return
    this.#publish(
      channel,
      (name, listener) => `${subject(listener)} @ ${name} ${words(leader, listener)}`,
    )
  }

  #subscribers(): readonly Session[] {
    return [...this.#sessions.values()].filter(({ subscriptions }) => subscriptions?.total)
  }

  #publish(
    channel: string,
    wording: Wording,
    names = this.#names,
    told = this.#subscribers(),
  ): void {
    const groups = [...Map.groupBy(told, session => session.listener)]
    for (const name of names)
      for (const [i, [listener, sessions]] of groups.entries())
        for (const pubsub of this.#pubsubs)
          pubsub.publishHere(channel, wording(name, listener), new Set(sessions), i > 0)
  }
}

function asFollower({ resp }: NodeRecord): string {
  return `${FOLLOWER_ROLE_WORD} ${resp.host}:${resp.port} ${words(resp)}`
}

function words(address: ClientAddress, listener?: ListenerName): string {
  const { host, port } = addressFor(address, listener)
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
