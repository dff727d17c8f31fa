// `slotcast ctl health`: one verdict on the cluster and its groups, for people and for monitors.

import { EXIT_REFUSED } from '../../../base/errors.ts'
import {
  AdminServiceService as admin,
  type AdminServiceListFindingsResponse as Findings,
  AdminServiceGetHealthResponse as Health,
} from '../../../gen/slotcast/v1/admin_service.ts'
import { STATUS } from '../../../grpc/grpc-status.ts'
import { AnyNode } from '../any-node.ts'
import { CALL_MS, call, codeOf, isNotServed, reasonOf } from '../calls.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { findingFacts, groupsVerdict, missingNote, printFinding } from '../output/findings.ts'
import { EXIT_STUCK, show } from '../output/output.ts'
import { printProblem } from '../output/print-work.ts'
import { isWaiting } from '../patience.ts'
import { askUntil } from '../watch.ts'

const FINDINGS_SHOWN = 10
const WELL = 'The cluster is healthy: all nodes are up, and all replicas are in sync.'
const ILL = 'The cluster is not healthy:'

export const HEALTH_COMMANDS: Readonly<Record<string, ControlCommand>> = { health }

async function health(flags: ControlFlags): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  const ask = () => cluster.request(admin.getHealth, {})
  // Scripts that wait for the cluster, as between two restarts, must not fail because of a worker.
  if (flags.cluster || isWaiting()) {
    const isGood = ({ healthy, settled = healthy }: Health): boolean =>
      isWaiting() ? settled : healthy
    const answer = await askUntil(ask, each =>
      isGood(each) ? null : each.problems.map(({ text }) => text).join('; '),
    )
    const ill = isGood(answer)
      ? 'The cluster is not healthy, but a rolling restart can go on:'
      : ILL
    show(flags, answer, () => printHealth(answer, answer.healthy ? WELL : ill))
    return
  }
  const whole = await ask().catch((error: unknown) => {
    if (codeOf(error) === STATUS.PERMISSION_DENIED) return null
    throw error
  })
  const answer = whole ?? healthOfMap(cluster)
  const groups = await findingsOf(cluster, answer.healthy)
  if (!answer.healthy) process.exitCode = EXIT_REFUSED
  else if (typeof groups !== 'string' && groups.stuck > 0n) process.exitCode = EXIT_STUCK
  const known = cluster.seesMap ? 'Every shard has a leader.' : 'The node answers.'
  const well = whole === null ? known : WELL
  const text = printHealth(answer, answer.healthy ? well : ILL)
  if (typeof groups === 'string') {
    const note = `the groups are not checked: ${groups}`
    const facts = { ...answer, notes: [...answer.notes, note], groups: null }
    show(flags, facts, () => `${text}\nNote: ${note}.`)
    return
  }
  const findings = groups.findings.map(finding => findingFacts(finding, flags.invocation))
  show(flags, { ...answer, groups: { ...groups, findings } }, () =>
    [
      text,
      groupsVerdict(groups),
      ...groups.findings.map(finding => `\n${printFinding(finding, flags.invocation)}`),
      ...(findings.length === FINDINGS_SHOWN
        ? [`\n\`${flags.invocation} groups\` shows more.`]
        : []),
      ...missingNote(groups.missing),
    ].join('\n'),
  )
}

/** For a user who may see the map at most. */
function healthOfMap({ map, seesMap }: AnyNode): Health {
  const texts = map.shards
    .filter(({ leaderNodeId }) => leaderNodeId === '')
    .map(({ shardId }) => `shard ${shardId} has no leader`)
  if (seesMap && map.shards.length === 0) texts.push('this node is not in a cluster yet')
  return Health.create({
    healthy: texts.length === 0,
    problems: texts.map(text => ({ text })),
    notes: [
      'nodes and replicas are not checked: this user lacks the permission for `slotcast|health`',
    ],
  })
}

/** @returns a text: why there are none */
function findingsOf(cluster: AnyNode, isClusterWell: boolean): Promise<Findings | string> {
  return cluster.run(address =>
    call(address, admin.listFindings, { count: FINDINGS_SHOWN }, CALL_MS).catch(error => {
      if (codeOf(error) === STATUS.UNIMPLEMENTED) return 'the build of the node is too old for it'
      // What is wrong with the cluster is told without delay.
      if (isNotServed(error) || !isClusterWell) return reasonOf(error)
      throw error
    }),
  )
}

function printHealth({ problems, warnings, notes }: Health, verdict: string): string {
  return [
    verdict,
    ...problems.map(problem => `  - ${printProblem(problem)}`),
    ...warnings.map(warning => `Warning: ${printProblem(warning)}.`),
    ...notes.map(note => `Note: ${note}.`),
  ].join('\n')
}
