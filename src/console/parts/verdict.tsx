// The rows below a verdict: what is wrong, what to do, and the way there.

import type { ComponentChildren } from 'preact'
import { segmentOf } from '../../api/address.ts'
import { isQueueItself } from '../../api/display.ts'
import type { Finding } from '../../api/schemas/queues.ts'
import { groupPath, pathWith, queuePath, streamPath } from '../state/route.ts'
import { visible } from '../text/bytes.ts'
import { Tag } from './layout.tsx'
import { Name } from './name.tsx'

type Props = {
  subject?: ComponentChildren
  text: string
  advice?: string
  /** Links and buttons. */
  children?: ComponentChildren
}

export function Cause({ subject, text, advice, children }: Props) {
  return (
    <li tabIndex={-1}>
      <div>
        {subject && <p>{subject}</p>}
        <p>{prose(text)}</p>
        {advice && <p class="dim">{prose(advice)}</p>}
      </div>
      <div class="tools">{children}</div>
    </li>
  )
}

/** A sentence of the node. It may contain names, and has commands between backticks. */
function prose(text: string): ComponentChildren {
  const parts = visible(text.endsWith('.') ? text : `${text}.`).split('`')
  return parts.map((part, i) => (i % 2 === 1 ? <code key={part}>{part}</code> : part))
}

export function keyOfFinding({ key, group, cause, consumer, entryId }: Finding): string {
  // A queue may have several circles.
  const subject = cause === 'circle' ? entryId : consumer
  return [groupPath(key, group), cause, segmentOf(subject ?? '')].join(' ')
}

/** The findings of each group, in the order of their first. */
export function byGroup(findings: readonly Finding[]): Finding[][] {
  return [...Map.groupBy(findings, ({ key, group }) => groupPath(key, group)).values()]
}

/** Whether only the findings of the cluster have it, and not those of its group, which may not exist. */
export function isOfWorkers({ cause }: Finding): boolean {
  return ['circle', 'no-list', 'no-queue', 'no-worker', 'hung-handler', 'last-attempt'].includes(
    cause,
  )
}

/** A row for each group, with its worst findings and a link to it. */
export function GroupRows({
  groups,
  isOnQueue = false,
}: {
  groups: readonly (readonly Finding[])[]
  isOnQueue?: boolean
}) {
  return groups.map(([worst, ...others], i) => {
    if (worst === undefined) return null
    const { key, group, severity, text, ofJobs } = worst
    const isQueue = isQueueItself(worst)
    const path = groupPath(key, group)
    const subject = (
      <b>
        <Name of={key} />{' '}
        {!isQueue && (
          <>
            <span class="dim">/</span> <Name of={group} />{' '}
          </>
        )}
        {severity === 'stuck' && <Tag tone="bad">stuck</Tag>}
      </b>
    )
    const second = others.find(isOfWorkers) ?? others.find(other => other.severity === 'stuck')
    const advice = [worst, ...others].find(isOfWorkers)?.advice ?? ''
    const toQueue = isOfWorkers(worst)
    const hasDeadJobs =
      !isOnQueue &&
      ofJobs === true &&
      typeof group === 'string' &&
      [worst, ...others].some(({ cause }) => cause === 'dead-letters')
    const look = i === 0 ? 'button primary' : 'button'
    const isOnlyDead = ofJobs === true && worst.cause === 'dead-letters' && others.length === 0
    return (
      <Cause
        key={path}
        subject={subject}
        text={second ? `${text}. ${second.text}` : text}
        advice={advice}
      >
        {hasDeadJobs && (
          <a
            class={isOnlyDead ? look : 'button'}
            href={`#/${pathWith(queuePath(key), { state: 'dead', group: isQueue ? null : group })}`}
          >
            Show the dead jobs
          </a>
        )}
        {!(toQueue && isOnQueue) && !isOnlyDead && (
          <a class={look} href={`#/${toQueue ? streamPath(key) : path}`}>
            {toQueue ? 'Show the queue' : isQueue ? 'Show the workers' : 'Show the group'}
          </a>
        )}
      </Cause>
    )
  })
}
