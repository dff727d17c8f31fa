// One PubSubService.PublishBatch: publishes messages in order, and returns an outcome for each.
//
// It has its own session at the broker. So a call that is cancelled while a sharded channel has no leader leaves no
// command behind.

import type { ListenerName } from '../../../base/listener.ts'
import type { SessionClient } from '../../../broker/sessions/session-client.ts'
import type {
  Publication,
  PublishBatchRequest,
  PublishBatchResponse,
  PublishOutcome,
} from '../../../gen/slotcast/v1/pubsub_service.ts'
import { fail, type Reply } from '../../../machine/replies/reply.ts'
import type { BrokerPort } from '../../broker-port.ts'
import { ArgvBuilder } from '../argv-builder.ts'
import { type Handler, oneRequest, type ServerCall } from '../call.ts'
import { failureOf } from '../failure.ts'
import { writePublication } from '../mapping/pubsub.ts'
import * as read from '../mapping/reading.ts'
import { invalid } from '../status.ts'

const PUBLICATIONS_MAX = 10_000
const IN_DOUBT = fail('INDOUBT the session ended before its answer')
const NOT_DONE = fail('TRYAGAIN the session ended before this was published')

type BatchCall = ServerCall<PublishBatchRequest, PublishBatchResponse>

class Batch implements SessionClient {
  readonly #broker: BrokerPort
  readonly #args: ArgvBuilder
  readonly #session: unknown
  readonly #publications: readonly Publication[]
  readonly #outcomes: PublishOutcome[]
  #next = 0
  #left: number
  #held = false
  /** null: the call was answered, or has ended. */
  #call: BatchCall | null

  constructor(
    broker: BrokerPort,
    args: ArgvBuilder,
    publications: readonly Publication[],
    localAddress: string,
    call: BatchCall,
  ) {
    this.#broker = broker
    this.#args = args
    this.#publications = publications
    this.#outcomes = publications.map(() => ({ outcome: undefined }))
    this.#left = publications.length
    this.#call = call
    const { address, listener, account, certificateUser } = call
    const client = { address, listener, localAddress, account, certificateUser }
    this.#session = broker.connect(this, { server: 'grpc', ordered: false, ...client })
  }

  /** Publishes until the broker takes no more. */
  go(): void {
    while (!this.#held && this.#call !== null) {
      const tag = this.#next
      const publication = this.#publications[tag]
      if (publication === undefined) return
      this.#next += 1
      this.#args.begin()
      const fault = writePublication(this.#args, publication) ?? this.#args.finish()
      if (fault !== null) this.answer(tag, fail(`ERR ${fault}`))
      else if (!this.#broker.execute(this.#session, this.#args.argv, tag, null)) this.#held = true
    }
  }

  answer(tag: number, reply: Reply): void {
    this.#outcomes[tag] = { outcome: this.#outcomeOf(reply) }
    this.#left -= 1
    if (this.#left === 0) this.#end()
  }

  broken(): void {
    this.close()
  }

  resume(): void {
    this.#held = false
    this.go()
  }

  close(): void {
    for (const [i, { outcome }] of this.#outcomes.entries()) {
      if (outcome !== undefined) continue
      this.#outcomes[i] = { outcome: this.#outcomeOf(i < this.#next ? IN_DOUBT : NOT_DONE) }
    }
    this.#end()
  }

  /** The call has ended. Messages that were not published yet are dropped. */
  drop(): void {
    if (this.#call === null) return
    this.#call = null
    this.#broker.disconnect(this.#session)
  }

  #end(): void {
    const call = this.#call
    if (call === null) return
    this.#call = null
    this.#broker.disconnect(this.#session)
    call.answer({ outcomes: this.#outcomes })
  }

  #outcomeOf(reply: Reply): PublishOutcome['outcome'] {
    if (reply.kind !== 'error') return { $case: 'receivers', value: read.count(reply) }
    return failureOf(this.#broker, this.#call?.listener, reply)
  }
}

/** The handler of PublishBatch. */
export function publishBatch(
  broker: BrokerPort,
  localAddressOf: (listener: ListenerName) => string,
): Handler<PublishBatchRequest, PublishBatchResponse> {
  const args = new ArgvBuilder()
  return oneRequest((call, { publications }) => {
    if (publications.length === 0 || publications.length > PUBLICATIONS_MAX) {
      call.end(invalid(`publications are not between 1 and ${PUBLICATIONS_MAX}`))
      return
    }
    const batch = new Batch(broker, args, publications, localAddressOf(call.listener), call)
    // Also fires after a normal end, when there is nothing left to do.
    call.on('close', () => batch.drop())
    batch.go()
  })
}
