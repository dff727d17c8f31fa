// `slotcast ctl queues`, `streams` and `groups`. Any node answers them for the whole cluster.

import { type Level, SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import {
  type AdminServiceListQueuesResponse,
  AdminServiceService as admin,
} from '../../../gen/slotcast/v1/admin_service.ts'
import { STATUS } from '../../../grpc/grpc-status.ts'
import { AnyNode } from '../any-node.ts'
import { CALL_MS, call, codeOf } from '../calls.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { withNames } from '../keyed.ts'
import { findingFacts, groupsVerdict, missingNote, printFinding } from '../output/findings.ts'
import { refuse, show } from '../output/output.ts'
import {
  jobQueueRowFacts,
  printGroups,
  printJobQueues,
  printQueues,
  queueFacts,
  summaryFacts,
} from '../output/print-queues.ts'
import { shown } from '../output/untrusted.ts'
import { parseName, shellWord, shownName } from '../shell-words.ts'
import { parseCount } from '../values.ts'

const LISTED = '100'
/** The bounds of the nodes. */
const PAGE_MAX = 1_000
const GROUPS_MAX = 10_000

export const QUEUE_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  queues,
  streams,
  groups: (flags, args) => (args[0] === undefined ? troubledGroups(flags) : groupsOf(flags, args)),
}

async function queues(flags: ControlFlags, [pattern]: string[]): Promise<void> {
  const { sort = 'name', after = '' } = flags
  const count = parseCount('--count', flags.count ?? LISTED, PAGE_MAX)
  const cluster = await AnyNode.at(flags.address)
  const request = { match: parseName(pattern ?? ''), type: 'jobs', sort, count, after, keys: [] }
  const page = await cluster.request(admin.listQueues, request).catch(async (error: unknown) => {
    if (
      codeOf(error) === STATUS.INVALID_ARGUMENT &&
      ((await clusterVersion(cluster)) ?? 0) < SHARED_QUEUES_LEVEL
    )
      refuse(
        `this node cannot list queues of jobs before it is upgraded. \`${flags.invocation} streams\` lists their streams, and \`${flags.invocation} jobs QUEUE\` counts the jobs of one`,
      )
    throw error
  })
  const { queues, total, next, missing } = page
  const none =
    pattern === undefined
      ? 'There are no queues of jobs.'
      : `No queue matches ${shown(pattern)}. In a pattern, * matches any characters.`
  show(flags, { queues: queues.map(jobQueueRowFacts), total, next: next || null, missing }, () =>
    [total === 0n ? none : printJobQueues(queues), ...moreNote(page), ...missingNote(missing)].join(
      '\n',
    ),
  )
}

function moreNote({ queues, total, next }: AdminServiceListQueuesResponse): string[] {
  return next === ''
    ? []
    : [`${queues.length} of ${total}. For more, add --after ${shellWord(next)}`]
}

async function streams(flags: ControlFlags, [pattern]: string[]): Promise<void> {
  const { type = '', sort = 'name', after = '' } = flags
  const count = parseCount('--count', flags.count ?? LISTED, PAGE_MAX)
  const cluster = await AnyNode.at(flags.address)
  const request = { match: parseName(pattern ?? ''), type, sort, count, after, keys: [] }
  const page = await cluster.request(admin.listQueues, request)
  const { queues, total, next, missing } = page
  const none =
    pattern === undefined
      ? `There are no ${type === '' ? 'streams or lists' : `${type}s`}.`
      : `No ${type || 'stream or list'} matches ${shown(pattern)}. In a pattern, * matches any characters.`
  show(flags, { queues: queues.map(queueFacts), total, next: next || null, missing }, () =>
    [total === 0n ? none : printQueues(queues), ...moreNote(page), ...missingNote(missing)].join(
      '\n',
    ),
  )
}

async function troubledGroups(flags: ControlFlags): Promise<void> {
  const count = parseCount('--count', flags.count ?? LISTED, PAGE_MAX)
  const cluster = await AnyNode.at(flags.address)
  const report = await cluster.request(admin.listFindings, { count })
  const { findings, missing } = report
  show(
    flags,
    { ...report, findings: findings.map(each => findingFacts(each, flags.invocation)) },
    () =>
      [
        groupsVerdict(report),
        ...findings.map(finding => `\n${printFinding(finding, flags.invocation)}`),
        ...(findings.length === count
          ? [`\nThese are the worst ${count}. --count shows more.`]
          : []),
        ...missingNote(missing),
      ].join('\n'),
  )
}

async function groupsOf(flags: ControlFlags, args: string[]): Promise<void> {
  const count = parseCount('--count', flags.count ?? LISTED, GROUPS_MAX)
  await withNames(flags, args, async (cluster, names) => {
    const { groups, total } = await cluster.request(admin.listGroups, { ...names, count })
    const findings = groups.flatMap(group => group.findings)
    show(flags, { groups: groups.map(each => summaryFacts(each, flags.invocation)), total }, () =>
      [
        total === 0n ? `${shownName(names.key)} has no groups.` : printGroups(groups),
        ...(total > groups.length
          ? [`${groups.length} of ${total}, worst first. --count shows more.`]
          : []),
        ...findings.map(finding => `\n${printFinding(finding, flags.invocation)}`),
      ].join('\n'),
    )
  })
}

/** Older nodes ignore some fields of requests. @returns null: the user may not ask, or the node does not tell */
export function clusterVersion({ address }: AnyNode): Promise<Level | null> {
  return call(address, admin.getUpgrade, {}, CALL_MS).then(
    ({ level }) => level,
    () => null,
  )
}
