// A member answers a node that asks to join (docs/internals/membership.md).

import { assert } from '../base/assert.ts'
import type { Logger } from '../base/log.ts'
import { modeOf } from '../base/mode.ts'
import { isSameAddress, type JoinAnswer, type JoinRequest, removalOf } from '../base/roster.ts'
import type { Sha256 } from '../base/sha256.ts'
import { type Ms, NO_NODE, type NodeId } from '../base/types.ts'
import { rosterOfMap } from '../topology/map-roster.ts'
import type { AskMeta } from '../topology/meta-command.ts'
import type { NodeRecord, SlotMap } from '../topology/slot-map.ts'
import type { PeerRuns } from './peer-runs.ts'

export type AdmissionsPorts = {
  readonly now: () => Ms
  readonly logger: Logger
  readonly sha256: Sha256
  readonly identity: Pick<PeerRuns, 'id' | 'fingerprint' | 'roster'>
  readonly map: () => SlotMap
  readonly ask: AskMeta
  readonly isUp: (peer: NodeId) => boolean
  /** The option `cluster.join_token`. */
  readonly token: string | undefined
}

/** Most requests that wait for the meta shard. Each is an entry of its log, also with a wrong token. */
const OPEN_MAX = 8

export class Admissions {
  readonly #ports: AdmissionsPorts
  /** Requests that wait for the meta shard. Range: 0 to OPEN_MAX. */
  #open = 0

  constructor(ports: AdmissionsPorts) {
    this.#ports = ports
  }

  /** @param done is called once, perhaps before the call returns */
  admit(request: JoinRequest, from: string, done: (answer: JoinAnswer) => void): void {
    this.#decide(request, answer => {
      if (answer.kind === 'admitted') {
        const line = { address: from, door: 'peer', command: ['JOIN', `n${answer.node}`] }
        this.#ports.logger.info({ audit: true, ...line, outcome: 'OK' }, 'audit')
      }
      done(answer)
    })
  }

  #decide(request: JoinRequest, done: (answer: JoinAnswer) => void): void {
    const answer = this.#answerHere(request)
    if (answer !== null) {
      done(answer)
      return
    }
    const { incarnation, hostLabel, resp, grpc, peer, admin } = request
    const node = { incarnation, hostLabel, resp, grpc, peer, admin }
    const levels = { min: request.levelMin, max: request.levelMax }
    const tokenHash = this.#hashOf(request)
    this.#open += 1
    this.#ports.ask({ kind: 'JOIN', tokenHash, wanted: request.node, levels, node }, outcome => {
      assert(this.#open > 0, 'a request to join gets one outcome')
      this.#open -= 1
      if (outcome.kind !== 'done') {
        const kind = outcome.kind === 'refused' ? 'refused' : 'later'
        done(this.#removal(request) ?? { kind, reason: outcome.reason })
        return
      }
      done(this.#admission(outcome.id))
    })
  }

  /** The answer for a node that was removed, also while it asked. Null: it was not. */
  #removal({ node, incarnation }: JoinRequest): JoinAnswer | null {
    for (const removed of this.#ports.map().removed.values())
      if (removed.id === node || removed.incarnation === incarnation)
        return { kind: 'removed', reason: removalOf(removed.id) }
    return null
  }

  /** Null: the meta shard decides. */
  #answerHere(request: JoinRequest): JoinAnswer | null {
    const { name, enabled, founders, epoch } = this.#ports.identity.roster.current
    const map = this.#ports.map()
    const { cluster, node, incarnation, peer } = request
    if (cluster !== name)
      return { kind: 'refused', reason: `cluster.name is "${name}" in this cluster` }
    if (modeOf(enabled, founders.length === 1) === 'standalone')
      return { kind: 'refused', reason: 'that node is standalone (cluster.enabled)' }
    if (map.epoch === 0 || map.epoch < epoch)
      return { kind: 'later', reason: 'that node waits for the map' }
    const removal = this.#removal(request)
    if (removal !== null) return removal
    const members = [...map.nodes.values()]
    const isRepeated = members.some(each => each.incarnation === incarnation)
    const there = members.filter(each => isSameAddress(each.peer, peer))
    // A member that is to be removed may wait for this very node to take its replicas.
    const former =
      there.find(each => this.#isRunning(each.id)) ??
      (node === NO_NODE ? there.find(each => each.removeWhenEmpty !== true) : map.nodes.get(node))
    if (!isRepeated && former !== undefined) return this.#answerEmptied(request, former)
    return this.#open < OPEN_MAX ? null : { kind: 'later', reason: 'too many nodes ask at once' }
  }

  /**
   * A node with an empty directory has the name or the address of a member. It learns the roster, and the map does not
   * change. So its peers refuse it until an operator readmits it, like a founder that has lost its directory.
   */
  #answerEmptied(request: JoinRequest, { id, name, peer }: NodeRecord): JoinAnswer {
    const { map, now } = this.#ports
    const hash = this.#hashOf(request)
    const isValid =
      hash === null ||
      map().tokens.some(each => each.hash === hash && each.uses > 0 && each.until > now())
    if (!isValid) {
      const reason = `${name} is a member with another data directory. To come back empty, it needs a new token: \`slotcast ctl token\``
      return { kind: 'refused', reason }
    }
    // The link to a machine that has just failed is up for some seconds.
    if (this.#isRunning(id))
      return { kind: 'later', reason: `${name} is already running at ${peer.host}:${peer.port}` }
    return this.#admission(id)
  }

  #isRunning(node: NodeId): boolean {
    return node === this.#ports.identity.id || this.#ports.isUp(node)
  }

  /** Null: the token is the configured one. Hashes are compared, so the time tells nothing about the token. */
  #hashOf(request: JoinRequest): string | null {
    const { sha256, token } = this.#ports
    const hash = sha256(Buffer.from(request.token))
    return token !== undefined && hash === sha256(Buffer.from(token)) ? null : hash
  }

  #admission(node: NodeId): JoinAnswer {
    const { identity, map } = this.#ports
    const roster = { ...identity.roster.current, ...rosterOfMap(map()) }
    return { kind: 'admitted', node, fingerprint: identity.fingerprint, roster }
  }
}
