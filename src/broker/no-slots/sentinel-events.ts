// The messages by which Sentinel tells of a new leader. Each node publishes them to its own subscribers.

import { type Ms, NO_NODE, type NodeId } from '../../base/types.ts'
import type { Address } from '../../topology/slot-map.ts'
import type { BrokerPorts } from '../ports.ts'
import type { PubSub } from '../pubsub/pubsub.ts'
import { FOLLOWER_ROLE_WORD, SWITCH_CHANNEL } from '../redis-words.ts'
import type { Session } from '../session.ts'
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

export class SentinelEvents {
  readonly #ports: BrokerPorts
  readonly #pubsub: PubSub
  readonly #view: LeaderView
  readonly #name: string
  /** Clients ignore a message with another name than theirs, so each name gets one. */
  readonly #asked = new Set<string>()
  #announced: NodeId = NO_NODE

  /** @param name the one of the configuration */
  constructor(ports: BrokerPorts, pubsub: PubSub, view: LeaderView, name: string) {
    this.#ports = ports
    this.#pubsub = pubsub
    this.#view = view
    this.#name = name
  }

  /** A client has asked for the leader of `name`. */
  asked(name: string): void {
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
    const before = nodes.get(this.#announced)?.resp ?? now
    this.#announced = leader
    const names = [this.#name, ...this.#asked]
    const told = new Set([...sessions].filter(({ subscriptions }) => subscriptions?.total))
    this.#ports.clock.after(SWITCH_DELAY_MS, () => {
      for (const name of names)
        this.#pubsub.publishHere(SWITCH_CHANNEL, `${name} ${words(before)} ${words(now)}`, told)
    })
    for (const name of names) {
      for (const { resp } of this.#view.followersOf(leader)) {
        const follower = `${FOLLOWER_ROLE_WORD} ${resp.host}:${resp.port} ${words(resp)}`
        this.#pubsub.publishHere(FOLLOWER_CHANNEL, `${follower} @ ${name} ${words(now)}`)
      }
    }
  }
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
