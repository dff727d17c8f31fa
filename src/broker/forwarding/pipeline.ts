// Commands of one RESP client that a follower forwards together, and their outcome (docs/internals/decisions/0028).
//
// The leader keeps nothing between two pipelines. Each brings its databases and watched keys with it.

import type { Database } from '../../base/database.ts'
import { clientErrorOf } from '../../base/errors.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import { ProtobufError } from '../../base/protobuf-reader.ts'
import { readTransaction, type Watched, writeTransaction } from '../../base/transaction.ts'
import type { NodeId } from '../../base/types.ts'
import { array, bulk, type ErrorReply, integer, type Reply } from '../../machine/replies/reply.ts'
import { NO_BYTES } from './batch.ts'
import type { Cancel, ForwardCaller } from './port.ts'

export type Pipeline = {
  /** Watched keys and commands, in the format of base/transaction.ts. */
  readonly commands: Buffer
  /** The commands stood between MULTI and EXEC. The only reply is that of EXEC. */
  readonly isTransaction: boolean
  /** The client's version of RESP. */
  readonly protocol: 2 | 3
  /** The mark of the first command. Each further one has the next sequence. Older builds would ignore it. */
  readonly producer?: ProducerMark | undefined
  /** What each command adds to the first sequence, if there are gaps. Builds without partitions ignore it. */
  readonly offsets?: readonly number[]
  /** No command begins after one that `isRefusal`. Builds below SHARED_QUEUES_LEVEL ignore it. */
  readonly stopsAtRefusal?: boolean
}

/** Whether a command has had no effect, and may succeed when it is repeated. */
export function isRefusal(reply: Reply): reply is ErrorReply {
  if (reply.kind !== 'error') return false
  const { retry, reason } = clientErrorOf(reply.text)
  return retry === 'later' || retry === 'elsewhere' || reason === 'NOT_UPGRADED'
}

export type PipelineOutcome = {
  /** The replies to the first commands. */
  readonly replies: readonly Reply[]
  /** False: the other commands have had no effect, and may be sent again. */
  readonly isInDoubt: boolean
  /** The database after the last command. */
  readonly database: Database
  /** What WATCH has found. */
  readonly watched: readonly Watched[]
}

export interface PipelinePort {
  /**
   * Runs a pipeline on `node`, once.
   *
   * @param done gets an error as for a command (port.ts), or the outcome. It may be called within this call
   */
  pipeline(
    caller: ForwardCaller,
    node: NodeId,
    pipeline: Pipeline,
    onlyReads: boolean,
    done: (reply: Reply) => void,
  ): Cancel
}

export function outcomeReply({ replies, isInDoubt, database, watched }: PipelineOutcome): Reply {
  const watches = bulk(writeTransaction(watched, 0, NO_BYTES))
  return array([integer(Number(isInDoubt)), integer(database), watches, array(replies)])
}

/** @throws ProtobufError */
export function outcomeOf(reply: Reply): PipelineOutcome {
  const [doubt, database, watches, replies] = reply.kind === 'array' ? reply.items : []
  if (
    doubt?.kind !== 'integer' ||
    database?.kind !== 'integer' ||
    watches?.kind !== 'bulk' ||
    replies?.kind !== 'array'
  )
    throw new ProtobufError('a malformed outcome of a pipeline')
  return {
    replies: replies.items,
    isInDoubt: doubt.value !== 0,
    database: Number(database.value),
    watched: readTransaction(Buffer.from(watches.bytes), 0).watches,
  }
}
