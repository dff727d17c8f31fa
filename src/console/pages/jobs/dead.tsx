// The dead jobs of a queue, one group at a time, and the button that retries them all.

import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { JobQueue } from '../../../api/schemas/jobs.ts'
import { type Action, ActionButton } from '../../parts/action.tsx'
import { Loaded, Missing, Section } from '../../parts/layout.tsx'
import { Name } from '../../parts/name.tsx'
import { call } from '../../state/request.ts'
import { useResource } from '../../state/resource.ts'
import { groupPath, pathWith, route } from '../../state/route.ts'
import { useStore } from '../../state/store.ts'
import { shortName } from '../../text/bytes.ts'
import { count, counted } from '../../text/format.ts'
import { parametersOf, runSteps, type Step, useFilter } from './filter.tsx'
import { JobList } from './list.tsx'

function deadByGroup({ counts, deadOfGroups }: JobQueue): Map<string, number> {
  return new Map([['workers', counts.dead], ...Object.entries(deadOfGroups ?? {})])
}

/** The dead jobs of all groups together. */
export function deadCountOf(queue: JobQueue): number {
  return [...deadByGroup(queue).values()].reduce((sum, dead) => sum + dead)
}

/** @param only the group whose dead jobs are shown; absent: the user chooses */
export function DeadJobs({
  queue,
  of,
  only,
}: {
  queue: Bytes
  of: JobQueue
  only?: string
}): VNode {
  const { path, parameters } = useStore(route)
  const dead = deadByGroup(of)
  const [usual] = useState([...dead.keys()].find(name => dead.get(name)) ?? 'workers')
  const group = only ?? parameters.get('group') ?? usual
  const hasChoice = only === undefined && dead.size > 1
  const own = dead.get(group) ?? 0
  const isUpgraded = of.deadOfGroups !== null
  const filter = useFilter()
  const mayRetry =
    own > 0 &&
    filter === null &&
    of.may.includes(isUpgraded ? 'retryDeadJobs' : 'redriveDeadLetters')
  const steps = (): AsyncIterable<Step> =>
    isUpgraded ? byCursor(queue, group) : byCount(queue, group, own)
  return (
    <>
      {(hasChoice || mayRetry) && (
        <div class="heading">
          <div class="tools">
            {hasChoice && (
              <>
                <small>Group</small>
                <div class="tools switch wrapping">
                  {[...dead].map(([name, each]) => (
                    <a
                      key={name}
                      href={`#/${pathWith(path, { state: 'dead', group: name, ...parametersOf(filter) })}`}
                      aria-current={name === group}
                    >
                      <Name of={name} /> <b class={each > 0 ? 'bad' : ''}>{count(each)}</b>
                    </a>
                  ))}
                </div>
              </>
            )}
          </div>
          <ActionButton may={mayRetry} action={() => retryAll(group, own, steps)}>
            Retry all
          </ActionButton>
        </div>
      )}
      <JobList queue={queue} of={of} state="dead" group={group} />
      {!isUpgraded &&
        of.settings?.groups.map(name => (
          <p class="note" key={name}>
            The dead jobs of the group <Name of={name} path={groupPath(queue, name)} /> are on its
            page.
          </p>
        ))}
    </>
  )
}

/** A section for the page of a group. @param otherwise is shown if the cluster is too old to list them as jobs */
export function DeadJobsOf(props: {
  queue: Bytes
  group: string
  otherwise: ComponentChildren
}): VNode {
  const { queue, group, otherwise } = props
  const found = useResource('getJobQueue', { key: queue }, { query: { allowPartial: true } })
  if (found.data?.deadOfGroups === null) return <>{otherwise}</>
  return (
    <Section title="Dead jobs" note={count(found.data && deadByGroup(found.data).get(group))}>
      <Loaded of={found}>
        {of => (
          <>
            <Missing nodes={of.missing} />
            <DeadJobs queue={queue} of={of} only={group} />
          </>
        )}
      </Loaded>
    </Section>
  )
}

async function* byCursor(key: Bytes, group: string): AsyncIterable<Step> {
  for (let after: string | null = ''; after !== null;) {
    const body: { after: string } = { after }
    const { retried, superseded, next } = await call(
      'retryDeadJobs',
      { key },
      { query: { group }, body },
    )
    yield { count: retried, superseded }
    after = next
  }
}

/** Older clusters have no cursor. The steps end after as many jobs as were dead, since jobs may die again. */
async function* byCount(key: Bytes, group: string, dead: number): AsyncIterable<Step> {
  for (let left = dead; left > 0;) {
    const body = { count: left }
    const { done, remaining } = await call('redriveDeadLetters', { key, group }, { body })
    yield { count: done }
    left = done > 0 && remaining > 0 ? left - done : 0
  }
}

function retryAll(group: string, dead: number, steps: () => AsyncIterable<Step>): Action {
  return {
    title: `Retry ${counted(dead, 'dead job')}`,
    says: `They go back to the waiting jobs of the group ${shortName(group)}, oldest first. Fix the cause first, or they will fail again. Keep this page open until it tells the result.`,
    verb: 'Retry all',
    run: () => runSteps('Retried', steps()),
  }
}
