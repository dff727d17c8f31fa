// Commands about all keys of this node. All shards that it leads are asked at once (DBSIZE), or one after the other, as
// the cursor says (SCAN).

import { isError } from '../../machine/command.ts'
import { array, EMPTY_ARRAY, fail, type Reply, text } from '../../machine/replies/reply.ts'
import { ReplyRoom } from '../../machine/replies/reply-room.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { Shard } from '../ports.ts'
import * as refusals from '../refusals.ts'
import { type FanOut, FanOutReply, merge } from './fan-out-reply.ts'
import { ReadQuery, type ReadWatch } from './read-query.ts'
import type { Request } from './request.ts'
import { nodeCursor, parseScanCursor } from './scan-cursor.ts'

/** The reply to SCAN after the last shard. */
const SCAN_END = array([text('0'), EMPTY_ARRAY])
const invalidCursor = fail('ERR invalid cursor')

export class FanOutDispatcher {
  readonly #context: BrokerContext

  constructor(context: BrokerContext) {
    this.#context = context
  }

  /** @returns the reply, or null: it comes later */
  take(request: Request, fanOut: FanOut): Reply | null {
    const { session, command } = request
    if (session.options.isReplicaPort === true && !command.writes)
      return refusals.notAtReplicaPort(command.spec.name)
    return fanOut === 'scan' ? this.#scan(request) : this.#askAll(request, fanOut)
  }

  #askAll(
    { session, argv, command, position }: Request,
    fanOut: Exclude<FanOut, 'scan'>,
  ): Reply | null {
    const { spec } = command
    const parsed = spec.parse?.(argv)
    if (isError(parsed)) return parsed
    const shards = this.#context.ledShards()
    if (shards.length === 0) return command.writes ? refusals.readOnlyReplica : merge(fanOut, [])
    session.markWait(position, null)
    const fanOutReply = new FanOutReply(session, position, shards.length, replies =>
      merge(fanOut, replies),
    )
    let watch: ReadWatch | null = this.#context
    // The limit on a reply holds for all shards together.
    const room = new ReplyRoom()
    room.begin((shards[0] as Shard).machine.replyBytesMax())
    for (const { replica, machine } of shards) {
      const query = new ReadQuery(spec, machine, parsed, watch, session, argv, room)
      // It counts as one call, however many shards answer.
      watch = null
      const refusal =
        spec.query !== undefined
          ? replica.requests.read(fanOutReply, 0, query, false)
          : replica.requests.propose(fanOutReply, 0, argv, null, command.grows)
      if (refusal !== null) fanOutReply.answer(0, refusals.overloaded)
    }
    return null
  }

  /** One step of SCAN, at the shard that the cursor names, or at the next that this node leads. */
  #scan({ session, argv, command, position }: Request): Reply | null {
    const { spec } = command
    const cursor = parseScanCursor(argv.latin1(1))
    if (cursor === null || spec.query === undefined) return invalidCursor
    const shards = this.#context.ledShards()
    const at = shards.findIndex(({ replica }) => replica.shard >= cursor.shard)
    const shard = shards[at]
    const inner = shard?.replica.shard === cursor.shard ? cursor.inner : 0n
    const asked = spec.parse?.(argv)
    if (isError(asked)) return asked
    const parsed = { ...(asked as { readonly cursor: number }), cursor: Number(inner) }
    if (shard === undefined) return SCAN_END
    const next = shards[at + 1]?.replica.shard ?? 0
    const scanReply = new FanOutReply(session, position, 1, ([reply = SCAN_END]) =>
      nodeCursor(reply, shard.replica.shard, next),
    )
    session.markWait(position, null)
    const query = new ReadQuery(spec, shard.machine, parsed, this.#context, session, argv)
    const refusal = shard.replica.requests.read(scanReply, 0, query, false)
    return refusal === null ? null : refusals.overloaded
  }
}
