// One frame of `slotcast ctl top`: the verdict, the totals, the nodes, and as many queues as fit.

import { bytesText } from '../../../base/readable.ts'
import type {
  AdminServiceGetHealthResponse,
  AdminServiceGetOverviewResponse,
  AdminServiceListFindingsResponse,
  AdminServiceListQueuesResponse,
} from '../../../gen/slotcast/v1/admin_service.ts'
import { type MemoryLimit, Totals } from '../../../gen/slotcast/v1/queues.ts'
import { columns } from '../output/columns.ts'
import { findingFacts, findingLine, groupsVerdict, missingNote } from '../output/findings.ts'
import { printQueues, queueFacts } from '../output/print-queues.ts'
import type { Size } from '../output/screen.ts'
import { safeText } from '../output/untrusted.ts'
import { ageText, msOf, rateText } from '../values.ts'

export const FINDINGS_SHOWN = 3
const PROBLEMS_SHOWN = 2
/** The table of nodes takes at most this part of the rows. */
const NODES_SHARE = 1 / 3
const NAME_COLUMNS_MIN = 12

export type Frame = {
  readonly at: Date
  /** Address of the node that was asked. */
  readonly address: string
  readonly sort: string
  readonly overview: AdminServiceGetOverviewResponse
  readonly page: AdminServiceListQueuesResponse
  readonly groups: AdminServiceListFindingsResponse
  /** Null: the user may not see it. */
  readonly health: AdminServiceGetHealthResponse | null
}

/** What `--json` prints. */
export function frameFacts({ overview, page, groups, health }: Frame, invocation: string) {
  const { oldestPending, ...totals } = overview.totals ?? Totals.create()
  return {
    health,
    groups: { ...groups, findings: groups.findings.map(each => findingFacts(each, invocation)) },
    totals: { ...totals, oldestPendingMs: msOf(oldestPending) },
    nodes: overview.nodes.map(({ uptime, ...node }) => ({ ...node, uptimeMs: msOf(uptime) })),
    queues: page.queues.map(queueFacts),
    missing: overview.missing,
  }
}

export function frameLines(frame: Frame, size: Size): string[] {
  const { at, address, sort, overview, page, groups, health } = frame
  const totals = overview.totals ?? Totals.create()
  const verdict = health === null ? '' : `The cluster is ${health.healthy ? '' : 'not '}healthy. `
  const p99 = totals.writeP99Ms === undefined ? '-' : `${totals.writeP99Ms.toFixed(1)} ms`
  const head = [
    `${verdict}${groupsVerdict(groups)}  (${address}, ${at.toTimeString().slice(0, 8)})`,
    ...(health?.problems ?? []).slice(0, PROBLEMS_SHOWN).map(({ text }) => `  ${safeText(text)}`),
    ...groups.findings.map(finding => `  ${findingLine(finding)}`),
    ...missingNote(overview.missing),
    `in ${rateText(totals.writeRate)}/s  out ${rateText(totals.deliveryRate)}/s  write p99 ${p99}  lag ${totals.lag}  pending ${totals.pending}  dead letters ${totals.deadLetters}`,
    ...nodeLines(overview, Math.floor(size.rows * NODES_SHARE)),
    '',
    `${page.total} streams and lists, by ${sort}`,
  ]
  const queues = page.queues.slice(0, Math.max(0, size.rows - head.length - 1))
  // The figures keep their room, and the names get the rest.
  const figures = printQueues(queues, 1)
    .split('\n')
    .reduce((most, line) => Math.max(most, line.length), 0)
  const nameMax = Math.max(NAME_COLUMNS_MIN, size.columns - figures + 'NAME'.length)
  return [...head, ...printQueues(queues, nameMax).split('\n')]
}

/** How near a node is to OOM: `41%`, or `97% heap` if not the data limit decides. */
function fullText(limit: MemoryLimit | undefined): string {
  if (limit === undefined || limit.limitBytes === 0n) return '-'
  const { name, usedBytes, limitBytes } = limit
  return `${(usedBytes * 100n) / limitBytes}%${name === 'data' ? '' : ` ${safeText(name)}`}`
}

function nodeLines({ nodes }: AdminServiceGetOverviewResponse, most: number): string[] {
  if (nodes.length === 0) return []
  const rows = nodes
    .slice(0, most)
    .map(node => [
      safeText(node.node),
      `${Math.round(node.cpu * 100)}%`,
      bytesText(node.memoryBytes),
      fullText(node.nearestLimit),
      bytesText(node.diskFreeBytes),
      `${node.clients}`,
      rateText(node.commandRate),
      rateText(node.writeRate),
      rateText(node.deliveryRate),
      ageText(msOf(node.uptime)),
    ])
  const table = columns(
    'NODE CPU> MEMORY> FULL> DISK-FREE> CLIENTS> CMD/S> IN/S> OUT/S> UP>'.split(' '),
    rows,
  )
  const more = nodes.length - rows.length
  return ['', ...table.split('\n'), ...(more > 0 ? [`and ${more} more`] : [])]
}
