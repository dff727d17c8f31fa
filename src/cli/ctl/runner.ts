// Runs the commands of api/remedies.ts over gRPC.

import type { Run, Value } from '../../api/value.ts'
import { clientErrorOf } from '../../base/errors.ts'
import type { Reply } from '../../gen/slotcast/v1/reply.ts'
import { STATUS } from '../../grpc/grpc-status.ts'
import type { AnyNode } from './any-node.ts'
import { executeAt } from './calls.ts'
import { CallError } from './connection.ts'
import { nextMark } from './producer.ts'

const READS: ReadonlySet<unknown> = new Set(['XINFO', 'XPENDING', 'XJOB'])

/** Each write takes effect once, also if its leader dies. */
export function runner(cluster: AnyNode): Run {
  return args => {
    const mark = READS.has(args[0]) ? undefined : nextMark()
    return cluster.atLeader(async address => replyValue(await executeAt(address, args, mark)))
  }
}

/** @throws CallError for an error reply */
export function replyValue(reply: Reply | undefined): Value {
  const kind = reply?.kind
  if (kind === undefined) return null
  switch (kind.$case) {
    case 'nullValue':
      return null
    case 'integer':
      return Number(kind.value)
    case 'array':
    case 'set':
      return kind.value.items.map(replyValue)
    case 'map':
      return kind.value.pairs.flatMap(({ key, value }) => [replyValue(key), replyValue(value)])
    case 'error':
      throw new CallError(STATUS[clientErrorOf(kind.value.text).grpc], kind.value.text)
    default:
      return kind.value
  }
}
