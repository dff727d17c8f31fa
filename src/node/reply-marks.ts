// Carries reply marks between the nodes of a cluster without slots, and to the node's next start
// (replica/redelivery/unanswered-pops.ts). They travel in envelopes of their own.

import type { Metrics } from '../base/metrics.ts'
import { nodeOf } from '../base/replica-id.ts'
import type { NodeId, Term } from '../base/types.ts'
import type { ForwardingPeers } from '../broker/forwarding/peers.ts'
import { membersOf } from '../raft/membership.ts'
import type { PeerChannel } from '../replica/loop/channels.ts'
import { EMPTY_ENVELOPE } from '../replica/loop/envelope.ts'
import type { Network, ReplyMark } from '../replica/ports.ts'
import {
  ReplyMarkFile,
  type ReplyMarkFilePorts,
  removeReplyMarkFile,
  type StoredMark,
} from '../storage/reply-mark-file.ts'
import type { Storage } from '../storage/storage.ts'
import type { HostedShard, NodeReplicas } from './replicas.ts'

type Ports = ReplyMarkFilePorts & { readonly metrics: Metrics }

export class NodeReplyMarks implements PeerChannel<ReplyMark> {
  readonly #shards: NodeReplicas['shards']
  readonly #ports: Ports
  readonly #storage: Storage
  /** Keeps the mark for the next start. Null until a replica keeps pops. */
  #file: ReplyMarkFile | null = null
  /** Counts the marks that were stored at once. Each replaces those that still wait. */
  #stores = 0
  /** For a replica that is being loaded again: the newest mark of each term. Null: there is none. */
  #carried: Map<Term, ReplyMark> | null = null

  constructor(ports: Ports, shards: NodeReplicas['shards'], storage: Storage) {
    this.#shards = shards
    this.#ports = ports
    this.#storage = storage
    ports.metrics.gauge({
      name: 'pops_redelivered_total',
      help: 'Pops that this node has put back as a new leader.',
      read: () => [...shards.values()][0]?.replica.requests.pops?.redelivered ?? 0,
    })
  }

  /** Gives a replica that has not applied its log yet the mark of the node's last run. */
  restore({ replica }: HostedShard): void {
    const { pops } = replica.requests
    const { dataDir } = this.#storage
    for (const mark of this.#carried?.values() ?? []) pops?.onMark(mark)
    this.#carried = null
    if (pops === null) removeReplyMarkFile(this.#ports.disk, dataDir.path)
    if (pops === null || this.#file !== null) return
    this.#file = new ReplyMarkFile(this.#ports, dataDir)
    const { found } = this.#file
    if (found === null) return
    // In a copy of a running node's directory, the file may be newer than the log.
    const index = Math.min(found.index, replica.raft.lastIndex)
    const ended = Math.min(found.ended, index)
    for (const term of [0, ...found.terms]) pops.onMark({ index, ended, term, coversScripts: true })
  }

  /** Without the mark, the successor of a broken replica would put back pops that were answered. */
  dropped({ replica, machine }: HostedShard): void {
    const { pops } = replica.requests
    if (pops === null || !machine.isBroken) return
    const { index, ended, terms } = pops.known
    this.#carried = new Map(
      [0, ...terms].map(term => [term, { index, ended, term, coversScripts: true }]),
    )
  }

  /** Gives a peer's mark to the replica of the only shard. */
  receive(_from: NodeId, mark: ReplyMark): void {
    if (mark.term > 0) this.#carried?.set(mark.term, mark)
    for (const { replica } of this.#shards.values()) replica.requests.pops?.onMark(mark)
    this.#store()
  }

  /** A peer whose link was down may lack the mark. */
  up(): void {
    for (const { replica } of this.#shards.values()) replica.requests.pops?.repeat()
  }

  /** Sends the mark if it is due. The servers must have written the replies of the turn. */
  send(network: Network | null, peers: ForwardingPeers): void {
    for (const { replica } of this.#shards.values()) {
      const { pops } = replica.requests
      const replyMark = pops?.takeMark()
      if (!pops || !replyMark) continue
      // Replies to forwarded pops leave before their mark, too.
      peers.flush()
      for (const member of membersOf(replica.raft.conf))
        if (member !== replica.id) network?.send(nodeOf(member), { ...EMPTY_ENVELOPE, replyMark })
      if (network?.afterSend) network.afterSend(this.#storeLater(pops.known))
      else this.#store()
    }
  }

  stop(): void {
    this.#store()
    this.#file?.close()
  }

  /** A mark that was stored before its replies left would lose their elements in a crash. */
  #storeLater(mark: StoredMark): () => void {
    const stores = this.#stores
    return () => {
      if (stores === this.#stores) this.#file?.note(mark)
    }
  }

  #store(): void {
    this.#stores += 1
    for (const { replica } of this.#shards.values())
      if (replica.requests.pops !== null) this.#file?.note(replica.requests.pops.known)
  }
}
