// CLUSTER MIGRATION of Redis 8.4. Its tasks are the cluster's requests for slots, so every node knows all of them.

import { NO_NODE, type ShardId } from '../../base/types.ts'
import { array, integer, type Reply, text } from '../../machine/replies/reply.ts'
import { parseRanges } from '../../topology/parse-ranges.ts'
import {
  clusterNodeId,
  type NodeRecord,
  type SlotRequest,
  UNASSIGNED,
} from '../../topology/slot-map.ts'
import { record } from '../record.ts'
import { type AdminOperation, type AdminResult, numberAt, type Operate } from './operation.ts'
import { withShardAt } from './slot-requests.ts'

const USAGE =
  'syntax error: CLUSTER MIGRATION IMPORT first last ... | STATUS [ID id | ALL] | CANCEL ID id | CANCEL ALL'
const STATES = {
  open: 'in_progress',
  done: 'completed',
  cancelled: 'canceled',
  failed: 'failed',
} as const

export const migration: Operate = (operation, argv) => {
  if (argv.is(2, 'IMPORT')) return importSlots(operation, argv)
  const isStatus = argv.is(2, 'STATUS')
  const isAll = argv.count === 3 ? isStatus : argv.count === 4 && argv.is(3, 'ALL')
  if (!isAll && !(argv.count === 5 && argv.is(3, 'ID'))) return USAGE
  const requests = [...operation.map.requests.values()].filter(
    ({ id }) => isAll || id === numberAt(argv, 4),
  )
  if (isStatus) return array(requests.map(request => taskOf(operation, request)))
  return argv.is(2, 'CANCEL') ? cancel(operation, requests, 0) : USAGE
}

const importSlots: Operate = (operation, argv) => {
  if (argv.count < 5 || argv.count % 2 === 0) return USAGE
  const pairs: string[] = []
  for (let i = 3; i < argv.count; i += 2)
    pairs.push(`${numberAt(argv, i)}-${numberAt(argv, i + 1)}`)
  const ranges = parseRanges(pairs.join())
  if (typeof ranges === 'string') return ranges
  return operation.withNode(`n${operation.ports.self}`, node =>
    withShardAt(operation, node, ranges, to =>
      operation.request({ kind: 'REQUEST', ranges, to }, id => text(String(id))),
    ),
  )
}

/** Cancels the open ones, one after the other, and answers with their number. */
function cancel(
  operation: AdminOperation,
  requests: readonly SlotRequest[],
  count: number,
): AdminResult {
  const next = requests.find(({ id }) => operation.map.requests.get(id)?.state === 'open')
  if (next === undefined) return integer(count)
  return operation.request({ kind: 'CANCEL', request: next.id }, () =>
    cancel(operation, requests, count + 1),
  )
}

/** The map does not store when a request ended, or how long writes waited. */
function taskOf({ map, ports }: AdminOperation, request: SlotRequest): Reply {
  const home = (shard: ShardId): NodeRecord | undefined =>
    map.nodes.get(map.shards.get(shard)?.voters[0] ?? NO_NODE)
  const first = [...map.finishedMoves, ...map.moves.values()].find(
    move => move.request === request.id,
  )
  const [waiting] = request.left
  const source = home(
    first?.from ?? (waiting === undefined ? UNASSIGNED : map.ownerOf(waiting.first)),
  )
  const target = home(request.to)
  return record({
    id: String(request.id),
    slots: request.ranges.map(range => `${range.first}-${range.last}`).join(' '),
    source: source === undefined ? '' : clusterNodeId(source),
    dest: target === undefined ? '' : clusterNodeId(target),
    operation: target?.id === ports.self ? 'import' : 'migrate',
    state: STATES[request.state],
    last_error: request.reason,
    retries: request.aborts,
    create_time: Math.floor(request.at),
    start_time: Math.floor(first?.at ?? -1),
    end_time: -1,
    write_pause_ms: 0,
  })
}
