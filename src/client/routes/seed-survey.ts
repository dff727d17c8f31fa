// Asks all seeds for the slot map at the same time, and keeps each answer for the error message.

import { type ServiceError, status } from '@grpc/grpc-js'
import {
  ClusterServiceService,
  type GetTopologyResponse,
} from '../../gen/slotcast/v1/cluster_service.ts'
import type { Topology } from '../../gen/slotcast/v1/topology.ts'
import type { Credentials } from '../credentials.ts'
import type { RefusedError } from '../errors.ts'
import { dial } from '../session/dial.ts'
import { proxyNote } from '../session/proxy.ts'
import { refusalOf } from '../session/refused.ts'
import { probePort } from './port-probe.ts'

const AGAIN_MS = 100
/** Share of the time after which a seed counts as silent. */
const SILENCE_PART = 0.6

export type SurveyOptions = {
  readonly seeds: readonly string[]
  readonly credentials: Credentials
  readonly limitMs: number
}

export class SeedSurvey {
  readonly #options: SurveyOptions
  readonly #found: (topology: Topology) => void
  readonly #answers = new Map<string, string>()
  /** The last refusal of the client's user, if there was one. */
  refusal: RefusedError | null = null
  /** Seeds that may still send a map. */
  #hopeful: number
  #isOver = false

  /** @param found called with each map, until `stop` */
  constructor(options: SurveyOptions, found: (topology: Topology) => void) {
    this.#options = options
    this.#found = found
    this.#hopeful = options.seeds.length
    for (const seed of options.seeds) void this.#ask(seed)
  }

  /** No seed can send a map, and asking again will not help. */
  get isHopeless(): boolean {
    return this.#hopeful === 0
  }

  /** The answers of the seeds, with a line for each if there are several. */
  get report(): string {
    const lines = this.#options.seeds.map(
      seed =>
        `${seed}: ${this.#answers.get(seed) ?? 'does not answer'}${proxyNote(seed, this.#options.credentials)}`,
    )
    return lines.length === 1 ? String(lines[0]) : `no seed is ready\n  ${lines.join('\n  ')}`
  }

  stop(): void {
    this.#isOver = true
  }

  async #ask(seed: string): Promise<void> {
    while (!this.#isOver) {
      const isFinal = await this.#askOnce(seed)
      if (isFinal) {
        this.#hopeful -= 1
        return
      }
      await new Promise(resolve => setTimeout(resolve, AGAIN_MS))
    }
  }

  /** @returns whether asking again will not help */
  async #askOnce(seed: string): Promise<boolean> {
    const { credentials, limitMs } = this.#options
    const silenceMs = limitMs * SILENCE_PART
    const { isSecure } = credentials
    if (!isSecure) {
      const { speaks, text } = await probePort(seed, silenceMs)
      if (speaks !== 'grpc') {
        this.#answers.set(seed, text)
        return speaks !== 'nothing'
      }
    }
    try {
      const topology = await askMap(seed, credentials, silenceMs)
      this.#answers.set(seed, 'the node is not ready: its cluster has not formed yet')
      if (topology !== undefined && !this.#isOver) this.#found(topology)
      return false
    } catch (error) {
      const { code } = error as ServiceError
      const reason = reasonOf(error as ServiceError)
      this.refusal = refusalOf(error as ServiceError) ?? this.refusal
      if (isSecure && code === status.UNAVAILABLE) {
        // Nodes with TLS count a probe as a failed handshake, so it comes only now.
        const { speaks, text } = await probePort(seed, silenceMs)
        const isPlain = speaks === 'grpc' && /SSL routines/.test(reason)
        const isOther = speaks === 'resp' || speaks === 'other'
        this.#answers.set(seed, isPlain ? `${text} without TLS` : isOther ? text : reason)
        return isOther
      }
      this.#answers.set(seed, reason)
      // UNIMPLEMENTED may pass, since a proxy without a route causes it too.
      return code === status.FAILED_PRECONDITION
    }
  }
}

/** Asks one node for the slot map, on a connection of its own. @throws ServiceError */
export function askMap(
  address: string,
  credentials: Credentials,
  limitMs: number,
): Promise<Topology | undefined> {
  const client = dial(address, credentials)
  const { path, responseDeserialize } = ClusterServiceService.getTopology
  const empty = (): Buffer => Buffer.alloc(0)
  const deadline = Date.now() + limitMs
  return new Promise((resolve, reject) =>
    client.makeUnaryRequest(
      path,
      empty,
      responseDeserialize,
      {},
      { deadline },
      (error: ServiceError | null, response?: GetTopologyResponse) => {
        client.close()
        if (error === null) resolve(response?.topology)
        else reject(error)
      },
    ),
  )
}

/** Why a gRPC call failed, from the most specific source. */
export function reasonOf({ code, details, message }: ServiceError): string {
  if (code === status.UNIMPLEMENTED)
    return `this port speaks gRPC, but it is no node of Slotcast, or a proxy has no route to one (${details || 'UNIMPLEMENTED'})`
  if (code === status.DEADLINE_EXCEEDED) return 'the node does not answer'
  const text = details ?? message
  // grpc-js puts the error of the socket into two sentences of its own.
  const last = /Last error: (?:Error: )?(.*?)\s*\.? ?(?:Resolution note:.*)?$/s.exec(text)?.[1]
  // It has none if a proxy has failed.
  if (last === 'undefined') return 'no connection was made'
  return last?.replace(/ \(\d{4}-[^)]*\)$/, '') ?? text
}
