// Unary calls: request → command → broker → reply → response.
//
// Each call in flight has its own session at the broker. So when a call ends by its deadline, a cancellation or a lost
// connection, only its own command is cancelled. Typed commands do not change a session, so those that cannot wait use
// one of a pool. Commands of Execute may change it (READONLY, CLIENT SETNAME), so Execute always gets a new one.

import type { Database } from '../../base/database.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import type { ListenerName } from '../../base/listener.ts'
import type { Account } from '../../broker/acl/account.ts'
import type { ProducerMark } from '../../broker/ports.ts'
import type { SessionClient } from '../../broker/sessions/session-client.ts'
import type { SessionOptions } from '../../broker/sessions/session-options.ts'
import type { Producer } from '../../gen/slotcast/v1/producer.ts'
import { fail, type Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import type { BrokerPort } from '../broker-port.ts'
import { ArgvBuilder } from './argv-builder.ts'
import { type Handler, oneRequest, type ServerCall } from './call.ts'
import { type CommandPart, writeCommand } from './mapping/writing.ts'
import { producerFault, producerOf } from './producer.ts'
import { invalid, statusOf } from './status.ts'
import { slotMoved } from './topology.ts'

/** Idle sessions in the pool. More calls at a time do not make unary calls faster. */
const IDLE_LANES_MAX = 256

/** How one rpc becomes a command, and its reply a response. */
export type Mapping<Q, A> = {
  /** The command's arguments. */
  readonly command: readonly CommandPart<Q>[]
  /** The response for a reply that is not an error. */
  answer(reply: Reply, request: Q, caller?: { readonly isEarlierCtl: boolean }): A
  /** The producer of the request whose arguments were written last. Default: its field `producer`. */
  producer?(): ProducerMark | null
  /** The command may wait, or change its session: it gets a session of its own. */
  alone?(request: Q): boolean
}

type Rpc<Q, A> = {
  requestStream: false
  responseStream: false
  requestDeserialize(bytes: Buffer): Q
  responseDeserialize(bytes: Buffer): A
}

/** The mappings of all unary calls of a generated service, except those in `Others`. */
export type Mappings<Service, Others = never> = {
  readonly [N in keyof Service as Service[N] extends Rpc<unknown, unknown>
    ? Exclude<N, Others>
    : never]: Service[N] extends Rpc<infer Q, infer A> ? Mapping<Q, A> : never
}

/** A larger answer counts as unread by its client until the call is over. */
const SMALL_ANSWER_BYTES = 64 * 1024

/** What a lane needs of a call. */
type Caller = {
  readonly address: string
  readonly listener: ListenerName
  readonly account: Account
  readonly certificateUser: string | null
  readonly traceparent: string
  readonly database: Database
  readonly isOver: boolean
  cut(): void
  on(event: 'close', listener: () => void): unknown
}

/** One session at the broker, which serves one call at a time. */
class Lane implements SessionClient {
  readonly session: unknown
  readonly #lanes: Lanes
  /** Gets the answer; null: the call was answered, or has ended. */
  settle: ((reply: Reply) => void) | null = null
  /** false: the session ends with its call. */
  kept = true
  /** The call that it serves. */
  caller: Caller | null = null

  constructor(lanes: Lanes, broker: BrokerPort, options: SessionOptions) {
    this.#lanes = lanes
    this.session = broker.connect(this, options)
  }

  answer(_tag: number, reply: Reply): void {
    const { caller, settle } = this
    this.settle = null
    const bytes = 'bytes' in reply || 'items' in reply ? replyBytes(reply) : 0
    if (bytes > SMALL_ANSWER_BYTES && caller !== null) {
      this.#lanes.linger(this, caller, bytes)
    } else {
      this.caller = null
      this.#lanes.release(this)
    }
    settle?.(reply)
  }

  cut(): void {
    // Its bytes are not counted any more.
    this.kept = false
    this.caller?.cut()
  }

  resume(): void {}

  close(reason: string): void {
    this.kept = false
    const settle = this.settle
    if (settle === null) return
    this.settle = null
    this.#lanes.release(this)
    settle(fail(`INDOUBT the session ended before its answer: ${reason}`))
  }
}

/** The lanes of one listener. */
class Lanes {
  readonly #broker: BrokerPort
  readonly #localAddress: string
  readonly #idle: Lane[] = []

  constructor(broker: BrokerPort, localAddress: string) {
    this.#broker = broker
    this.#localAddress = localAddress
  }

  take(caller: Caller): Lane {
    for (let lane = this.#idle.pop(); lane !== undefined; lane = this.#idle.pop()) {
      if (lane.kept) {
        const { account, address, traceparent, database } = caller
        this.#broker.assume(lane.session, account, address, traceparent, database)
        return lane
      }
      this.#broker.disconnect(lane.session)
    }
    return this.open(caller, true)
  }

  open(
    { address, listener, account, certificateUser, traceparent, database }: Caller,
    kept: boolean,
  ): Lane {
    const client = {
      address,
      listener,
      localAddress: this.#localAddress,
      account,
      certificateUser,
      traceparent,
      database,
    }
    const lane = new Lane(this, this.#broker, { server: 'grpc', ordered: false, ...client })
    lane.kept = kept
    return lane
  }

  /** The lane's call was answered. */
  release(lane: Lane): void {
    if (lane.kept && this.#idle.length < IDLE_LANES_MAX) this.#idle.push(lane)
    else this.#broker.disconnect(lane.session)
  }

  /** The lane's call has a large answer, which the client may read slowly. */
  linger(lane: Lane, caller: Caller, bytes: number): void {
    lane.kept = false
    if (caller.isOver) {
      this.release(lane)
      return
    }
    caller.on('close', () => this.#broker.disconnect(lane.session))
    this.#broker.setUnreadBytes(lane.session, bytes)
  }

  /** The lane's call has ended. Its command is cancelled if it still waits. */
  drop(lane: Lane): void {
    lane.settle = null
    this.#broker.disconnect(lane.session)
  }
}

export class Unary {
  readonly #broker: BrokerPort
  readonly #localAddressOf: (listener: ListenerName) => string
  readonly #lanes = new Map<ListenerName, Lanes>()
  readonly #args = new ArgvBuilder()

  constructor(broker: BrokerPort, localAddressOf: (listener: ListenerName) => string) {
    this.#broker = broker
    this.#localAddressOf = localAddressOf
  }

  /** The handler of one rpc. */
  handler<Q extends object, A>(mapping: Mapping<Q, A>): Handler<Q, A> {
    return oneRequest((call, request) => this.#begin(mapping, call, request))
  }

  #begin<Q extends object, A>(
    mapping: Mapping<Q, A>,
    call: ServerCall<Q, A>,
    request: Q & { producer?: Producer | undefined },
  ): void {
    const args = this.#args
    args.begin()
    const misfit = writeCommand<Q>(mapping.command, request, args)
    const producer = mapping.producer?.() ?? producerOf(request.producer)
    const fault = misfit ?? (producer === null ? null : producerFault(producer)) ?? args.finish()
    if (fault !== null) {
      call.end(invalid(fault))
      return
    }
    const alone = mapping.alone?.(request) === true
    const { listener } = call
    const lanes = getOrMake(
      this.#lanes,
      listener,
      () => new Lanes(this.#broker, this.#localAddressOf(listener)),
    )
    const lane = alone ? lanes.open(call, false) : lanes.take(call)
    lane.caller = call
    lane.settle = reply => this.#settle(mapping, reply, call, request)
    if (alone) {
      // Also fires after a normal end, when there is nothing left to do.
      call.on('close', () => {
        if (lane.settle !== null) lanes.drop(lane)
      })
    }
    const taken = this.#broker.execute(lane.session, args.argv, 0, producer)
    if (!taken) lane.kept = false
  }

  #settle<Q, A>(mapping: Mapping<Q, A>, reply: Reply, call: ServerCall<Q, A>, request: Q): void {
    if (reply.kind === 'error') {
      const { redirect } = reply
      const moved = redirect === undefined ? null : slotMoved(this.#broker, call.listener, redirect)
      call.end(statusOf(reply, moved))
      return
    }
    try {
      call.answer(mapping.answer(reply, request, call))
    } catch (error) {
      call.failOnBug(error)
    }
  }
}
