// Streams over HTTP, for browsers and curl: append, watch, consume, acknowledge.
//
// Each request is a session at the broker. So only the stream's leader serves it, and other nodes answer 307 with the
// leader's address. With `forward=true` they forward its commands to the leader instead.

import type { OperationId } from '../../api/routes.ts'
import type { Arg } from '../../api/value.ts'
import { PARTITIONS_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import type { BrokerPort } from '../broker-port.ts'
import { type AuthenticatedRequest, callerOf } from './authenticated-request.ts'
import { textOf } from './entry-json.ts'
import { EventStream } from './event-stream.ts'
import { GroupFeed, StreamFeed } from './feed.ts'
import { ForwardingSession } from './forwarding-session.ts'
import { guarded } from './guarded.ts'
import { httpErrorOf, refuse } from './http-error.ts'
import { type CommandSession, HttpSession } from './http-session.ts'
import { fieldsOf, idsOf, readBody } from './request-body.ts'
import type { Match } from './router.ts'
import type { EventStreamCount } from './server-events.ts'

const PREFETCH = 32
const PREFETCH_MAX = 1_000
const DAY_MS = 24 * 3_600 * 1_000
const JSON_TYPE = 'application/json; charset=utf-8'
/** EventSource sends it when it reconnects. */
const LAST_ID = 'last-event-id'

/** These operations carry the traffic of applications and load no library, so they cannot ask their schemas. */
export const STREAM_QUERIES = {
  appendEntry: ['id', 'maxlen', 'forward'],
  ackEntries: ['forward'],
  tailStream: ['after', 'forward'],
  consumeGroup: ['after', 'forward', 'consumer', 'prefetch', 'claim_min_idle', 'create'],
} as const

export type StreamOperation = keyof typeof STREAM_QUERIES

export function isStreamOperation(id: OperationId): id is StreamOperation {
  return Object.hasOwn(STREAM_QUERIES, id)
}

export class StreamRoutes {
  readonly #broker: BrokerPort
  readonly #count: EventStreamCount
  /** Open event streams: by key and group, to tell them of acknowledgements, and by key if they have no group. */
  readonly #open = new Map<EventStream, string>()

  constructor(broker: BrokerPort, count: EventStreamCount) {
    this.#broker = broker
    this.#count = count
  }

  serve(incoming: AuthenticatedRequest, match: Match): void {
    const { request, response } = incoming
    const refusal = match.query.refusal(STREAM_QUERIES[match.id as StreamOperation])
    if (refusal !== null) {
      request.resume()
      refuse(response, 400, refusal)
      return
    }
    if (match.id === 'tailStream' || match.id === 'consumeGroup') {
      request.resume()
      this.#events(incoming, match)
      return
    }
    readBody(incoming, this.#broker, body =>
      guarded(this.#broker.faults, response, () =>
        match.id === 'appendEntry'
          ? this.#append(incoming, match, body)
          : this.#acknowledge(incoming, match, body),
      ),
    )
  }

  /** Ends all event streams. Their clients reconnect, here or elsewhere. */
  end(): void {
    for (const stream of [...this.#open.keys()]) stream.end()
  }

  #append(incoming: AuthenticatedRequest, match: Match, body: unknown): void {
    const { response } = incoming
    const { query } = match
    const fields = fieldsOf(body)
    if (typeof fields === 'string') {
      refuse(response, 400, fields)
      return
    }
    const most = query.number('maxlen', 0, Number.MAX_SAFE_INTEGER, -1)
    if (typeof most === 'string') {
      refuse(response, 400, most)
      return
    }
    const trim = most < 0 ? [] : ['MAXLEN', '~', String(most)]
    const args = ['XADD', nameIn(match, 'key'), ...trim, query.text('id') ?? '*', ...fields]
    this.#once(incoming, match, args, null, reply => ({ status: 201, body: { id: textOf(reply) } }))
  }

  #acknowledge(incoming: AuthenticatedRequest, match: Match, body: unknown): void {
    const { response } = incoming
    const key = nameIn(match, 'key')
    const group = nameIn(match, 'group')
    const ids = idsOf(body)
    if (typeof ids === 'string') {
      refuse(response, 400, ids)
      return
    }
    if (ids.some(id => id.includes('@'))) {
      this.#handOver(incoming, match, ids)
      return
    }
    this.#once(incoming, match, ['XACK', key, group, ...ids], ids, reply => {
      const of = sourceOf(key, group)
      for (const [stream, source] of this.#open) if (source === of) stream.poke()
      const acknowledged = reply.kind === 'integer' ? Number(reply.value) : 0
      return { status: 200, body: { acknowledged } }
    })
  }

  #refuse(
    incoming: AuthenticatedRequest,
    match: Match,
    ids: readonly string[] | null,
    reply: ErrorReply,
  ): void {
    if (reply.text.startsWith('WRONGTYPE ') && this.#broker.map().level >= PARTITIONS_LEVEL) {
      this.#handOver(incoming, match, ids)
      return
    }
    const { status, headers, error } = httpErrorOf(reply, incoming.request)
    refuse(incoming.response, status, error, headers)
  }

  /** The key may be the name of a partitioned queue. */
  #handOver(incoming: AuthenticatedRequest, match: Match, ids: readonly string[] | null): void {
    import('./api/partitions.ts')
      .then(({ answerForQueue }) => answerForQueue(this.#broker, incoming, match, ids))
      .catch(error =>
        guarded(this.#broker.faults, incoming.response, () => {
          throw error
        }),
      )
  }

  /** Runs one command and answers with its reply. @param ids those that it acknowledges */
  #once(
    incoming: AuthenticatedRequest,
    match: Match,
    args: readonly Arg[],
    ids: readonly string[] | null,
    answer: (reply: Reply) => { readonly status: number; readonly body: unknown },
  ): void {
    const { response } = incoming
    const session = this.#sessionOf(incoming, match)
    response.on('close', () => session.end())
    session.execute(args, reply => {
      if (reply.kind === 'error') {
        this.#refuse(incoming, match, ids, reply)
      } else {
        const { status, body } = answer(reply)
        response.writeHead(status, { 'content-type': JSON_TYPE, 'cache-control': 'no-store' })
        response.end(`${JSON.stringify(body)}\n`)
      }
      session.end()
    })
  }

  #events(incoming: AuthenticatedRequest, match: Match): void {
    const { request, response } = incoming
    const key = nameIn(match, 'key')
    const group = match.params.get('group') ?? null
    const last = request.headers[LAST_ID]
    const after = typeof last === 'string' && last !== '' ? last : match.query.text('after')
    const feed = group === null ? new StreamFeed(key, after ?? '$') : groupFeed(match, after ?? '0')
    if (typeof feed === 'string') {
      refuse(response, 400, feed)
      return
    }
    const denial = group === null ? null : this.#refusalToConsume(incoming, key)
    if (denial !== null) {
      this.#refuse(incoming, match, null, denial)
      return
    }
    if (!this.#count.admit(response)) return
    const session = this.#sessionOf(incoming, match)
    const stream: EventStream = new EventStream(response, session, feed, request, () =>
      this.#open.delete(stream),
    )
    this.#open.set(stream, sourceOf(key, group))
    stream.begin(reply => this.#refuse(incoming, match, null, reply))
  }

  /** The first read of a worker comes when the status is sent already, so its right is asked before. */
  #refusalToConsume(incoming: AuthenticatedRequest, key: Buffer): ErrorReply | null {
    const { account, address } = callerOf(incoming)
    const args = ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', key, '>']
    return this.#broker.access.refusal(account, args, `addr=${address}`)
  }

  #sessionOf(incoming: AuthenticatedRequest, { query }: Match): CommandSession {
    const { request, response } = incoming
    const caller = callerOf(incoming)
    if (query.text('forward') === 'true')
      return new ForwardingSession(this.#broker, response, caller)
    const { localAddress, localPort } = request.socket
    const client = { ...caller, localAddress: `${localAddress}:${localPort}` }
    return new HttpSession(this.#broker, response, client)
  }
}

/** A part that the path of the operation has. */
function nameIn({ params }: Match, name: 'key' | 'group'): Buffer {
  return params.get(name) as Buffer
}

function groupFeed(match: Match, after: string): GroupFeed | string {
  const { query } = match
  const [consumer] = query.all('consumer')
  if (consumer === undefined || consumer.length === 0) return 'consumer is required'
  if (consumer.length > limits.keyBytesMax) return 'consumer is too long'
  const prefetch = query.number('prefetch', 1, PREFETCH_MAX, PREFETCH)
  if (typeof prefetch === 'string') return prefetch
  const idle = query.number('claim_min_idle', 0, DAY_MS, -1)
  if (typeof idle === 'string') return idle
  const claimMinIdle = idle < 0 ? null : idle
  const create = query.text('create')
  const names = { key: nameIn(match, 'key'), group: nameIn(match, 'group') }
  return new GroupFeed({ ...names, consumer, prefetch, claimMinIdle, create, after })
}

function sourceOf(key: Buffer, group: Buffer | null): string {
  return `${key.toString('latin1')}\n${group === null ? '' : `${group.length}:${group.toString('latin1')}`}`
}
