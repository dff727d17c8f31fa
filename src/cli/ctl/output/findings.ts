// What is wrong with a group, with the commands of `slotcast ctl` that help.

import { isQueueItself, troubledNouns } from '../../../api/display.ts'
import type { AdminServiceListFindingsResponse } from '../../../gen/slotcast/v1/admin_service.ts'
import type { Finding } from '../../../gen/slotcast/v1/queues.ts'
import { nameWord, shownName } from '../shell-words.ts'
import { bytesJson } from './output.ts'
import { safeText } from './untrusted.ts'

/** The arguments of `slotcast ctl`, in the order in which to run them. None if only a worker can help. */
function remediesOf({ key, group, cause, consumer, entryId, partitions }: Finding): string[] {
  const names = `${nameWord(key)} ${nameWord(group)}`
  const owner = consumer === undefined ? entryId : `--consumer ${nameWord(consumer)}`
  switch (cause) {
    case 'silent-consumer':
    case 'unacknowledged':
      return [`nack ${names} ${owner}`]
    case 'given-back':
      return [`nack ${names} ${entryId}`]
    case 'poison-entry':
      return [
        `tail ${nameWord(key)} --from ${entryId} --count 1 --no-follow`,
        `reject ${names} ${entryId}`,
      ]
    case 'dead-letters':
      return [`dead-letters ${names}`, `redrive ${names}`]
    case 'long-job':
      return [`job ${nameWord(key)} ${entryId} --by entry`]
    case 'circle':
      return ['job', 'remove-job'].map(verb => `${verb} ${nameWord(key)} ${entryId} --by entry`)
    case 'no-worker':
      return [`jobs ${nameWord(key)} waiting`]
    case 'no-list':
      return [`configure-queue ${nameWord(key)} --partitions ${partitions}`]
    case 'no-queue':
      return [
        `configure-queue ${nameWord(key)} ${partitions ? `--partitions ${partitions}` : '--resume'}`,
      ]
    case 'held-limit':
      return [`tenants ${nameWord(key)} --group ${nameWord(group)}`]
    case 'hot-partition':
    case 'missing-partitions':
      return [`jobs ${nameWord(key)} --partitions`]
    case 'paused':
      return [`configure ${names} --resume`]
    default:
      return []
  }
}

/** The remedies that a queue of jobs has commands of its own for. @returns null: those of a stream apply */
function jobRemediesOf(finding: Finding): string[] | null {
  const { key, group, cause, entryId } = finding
  const queue = nameWord(key)
  const inGroup = isQueueItself(finding) ? '' : ` --group ${nameWord(group)}`
  switch (cause) {
    case 'poison-entry':
      return [
        `job ${queue} ${entryId} --by entry${inGroup}`,
        `reject ${queue} ${nameWord(group)} ${entryId}`,
      ]
    case 'dead-letters':
      return [`jobs ${queue} dead${inGroup}`, `retry-jobs ${queue} dead${inGroup}`]
    case 'paused':
      return inGroup === '' ? [`configure-queue ${queue} --resume`] : null
    default:
      return null
  }
}

function commandsOf(finding: Finding, invocation: string): string[] {
  const remedies = (finding.ofJobs && jobRemediesOf(finding)) || remediesOf(finding)
  return remedies.map(words => `${invocation} ${safeText(words)}`)
}

/** What `--json` prints. */
export function findingFacts(finding: Finding, invocation: string) {
  const { key, group, consumer, entryId } = finding
  return {
    ...finding,
    key: bytesJson(key),
    group: bytesJson(group),
    consumer: consumer === undefined ? null : bytesJson(consumer),
    entryId: entryId || null,
    commands: commandsOf(finding, invocation),
  }
}

export function findingLine(finding: Finding): string {
  const { key, group, severity, text, ofJobs } = finding
  const label = severity === 'stuck' ? 'Stuck' : 'Warning'
  const inGroup = isQueueItself(finding) ? '' : `group ${shownName(group)} of `
  return `${label}: ${inGroup}${ofJobs ? 'queue ' : ''}${shownName(key)}: ${safeText(text)}`
}

export function printFinding(finding: Finding, invocation: string): string {
  return [
    findingLine(finding),
    `  ${safeText(finding.advice)}`,
    ...commandsOf(finding, invocation).map(command => `    ${command}`),
  ].join('\n')
}

/** `2 groups are stuck, 1 more needs attention.` */
export function groupsVerdict({
  findings,
  stuck,
  warnings,
  missing,
}: AdminServiceListFindingsResponse): string {
  const [one, many] = troubledNouns(findings, Number(stuck + warnings))
  const first =
    stuck === 0n
      ? `No ${one} is stuck${missing.length > 0 ? ' on the nodes that answer' : ''}`
      : `${stuck} ${stuck === 1n ? `${one} is` : `${many} are`} stuck`
  if (warnings === 0n) return `${first}.`
  return `${first}, ${warnings}${stuck === 0n ? '' : ' more'} ${warnings === 1n ? 'needs' : 'need'} attention.`
}

/** No line if all nodes have answered. */
export function missingNote(missing: readonly string[]): string[] {
  if (missing.length === 0) return []
  return [`Note: no answer from ${safeText(missing.join(', '))}, so keys may be missing here.`]
}
