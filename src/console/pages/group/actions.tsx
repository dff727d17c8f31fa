// What a user can do to the entries, the consumers and the position of a group.

import { age } from '../../../api/display.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Consumer, Group, Outcome } from '../../../api/schemas/groups.ts'
import { type Action, confirmedName } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { call } from '../../state/request.ts'
import { go, streamPath } from '../../state/route.ts'
import { isSame, shortName, visible } from '../../text/bytes.ts'
import { counted, POSITION_FORMS, parsePosition, sentence } from '../../text/format.ts'
import { wordsOf } from '../../text/words.ts'

/** Some pending entries, or all `count` of a consumer. */
export type Chosen =
  { readonly ids: string[] } | { readonly consumer: Bytes; readonly count: number }

/** Workers that go on failing could keep a remedy from ever ending. */
const REQUESTS_MAX = 100

export const paramsOf = ({ key, group }: Group) => ({ key, group })

function inWords(group: Group, chosen: Chosen): string {
  const words = wordsOf(group)
  if ('consumer' in chosen)
    return `the ${words.counted(chosen.count)} of ${shortName(chosen.consumer)}`
  return chosen.ids.length === 1
    ? `the ${words.entry} ${chosen.ids[0]}`
    : words.counted(chosen.ids.length)
}

/** Repeats a request while entries remain. @returns the result in words */
async function finish(group: Group, request: () => Promise<Outcome>): Promise<string> {
  let last = await request()
  let { done } = last
  for (let i = 1; i < REQUESTS_MAX && last.remaining > 0 && last.done > 0; i += 1) {
    last = await request()
    done += last.done
  }
  // The text of the API speaks of entries.
  if (done === last.done && !(group.ofJobs && done > 0)) return sentence(visible(last.text))
  return `Processed ${wordsOf(group).counted(done)}.${last.remaining > 0 ? ' More remain: repeat the action.' : ''}`
}

export function BecomesManaged({ group }: { group: Group }) {
  if (group.managed) return null
  return (
    <p class="note">
      The group becomes managed, which means that the broker redelivers nacked entries and keeps
      dead letters. Its workers need no changes.
    </p>
  )
}

export function giveBack(group: Group, chosen: Chosen): Action {
  const body = 'ids' in chosen ? chosen : { consumer: chosen.consumer }
  return {
    title: `Nack ${inWords(group, chosen)}`,
    says: (
      <>
        <p>
          Running workers receive them on their next read, and the last {wordsOf(group).delivery}{' '}
          does not count as a failure. If their current {wordsOf(group).consumer} is still working
          on them, they are processed twice.
        </p>
        <BecomesManaged group={group} />
      </>
    ),
    verb: 'Nack',
    run: () => finish(group, () => call('releaseEntries', paramsOf(group), { body })),
  }
}

export function handOver(group: Group, chosen: Chosen): Action {
  const from = 'consumer' in chosen ? chosen.consumer : null
  const others = (group.consumerList ?? [])
    .filter(({ name }) => !isSame(name, from))
    .toSorted((a, b) => a.idleMs - b.idleMs)
  const options = others.map(
    ({ name, idleMs }, i) => [i, `${shortName(name, 40)}, seen ${age(idleMs)} ago`] as const,
  )
  return {
    title: `Claim ${inWords(group, chosen)}`,
    says: 'The entries are assigned to the consumer that you choose. It sees them only when it reads its own pending entries, which many workers do only at startup. If you are not sure, nack them instead.',
    fields: <Field name="to" label="New owner" options={options} />,
    verb: 'Claim',
    run: answers => {
      const consumer = others[answers.whole('to')]?.name
      if (consumer === undefined) throw new Error('this group has no other consumer')
      const body = 'ids' in chosen ? { consumer, ...chosen } : { consumer, from: chosen.consumer }
      return finish(group, () => call('claimEntries', paramsOf(group), { body }))
    },
  }
}

export function setAside(group: Group, ids: string[]): Action {
  return {
    title: `Reject ${inWords(group, { ids })}`,
    says: (
      <>
        <p>{wordsOf(group).rejected}</p>
        <BecomesManaged group={group} />
      </>
    ),
    fields: (
      <Field
        name="reason"
        label="Reason"
        value="rejected in the console"
        hint={`Stored with the dead ${group.ofJobs ? 'job' : 'letter'}.`}
      />
    ),
    verb: 'Reject',
    run: answers => {
      const reason = answers.text('reason')
      const body = { ids, ...(reason !== '' && { reason }) }
      return finish(group, () => call('deadLetterEntries', paramsOf(group), { body }))
    },
  }
}

export function acknowledge(group: Group, ids: string[]): Action {
  return {
    title: `Ack ${inWords(group, { ids })}`,
    says: `An acknowledged ${wordsOf(group).entry} counts as done, even though no worker has finished it, and the group never receives it again. To keep it for later, reject it instead.`,
    verb: 'Ack',
    isDangerous: true,
    run: async () => {
      const request = { query: { forward: true }, body: { ids } }
      const { acknowledged } = await call('ackEntries', paramsOf(group), request)
      return `Acknowledged ${wordsOf(group).counted(acknowledged)}.`
    },
  }
}

export function redrive(group: Group): Action {
  return {
    title: `Redrive the dead letters of ${shortName(group.group)}`,
    says: 'This group receives them again as new entries, oldest first. Other groups do not. Fix the cause first, or they will fail again.',
    fields: <Field name="count" label="How many" value={group.deadLetters} isRequired />,
    verb: 'Redrive',
    run: answers => {
      let count = answers.whole('count')
      return finish(group, async () => {
        const outcome = await call('redriveDeadLetters', paramsOf(group), { body: { count } })
        count -= outcome.done
        return count > 0 ? outcome : { ...outcome, remaining: 0 }
      })
    },
  }
}

export function removeConsumer(group: Group, { name, pending }: Consumer): Action {
  const query = { force: pending > 0 }
  const { consumer, entry, entries } = wordsOf(group)
  return {
    title: `Delete the ${consumer} ${shortName(name)}`,
    says: (
      <>
        <p>
          If the {consumer} is still running, it reappears with its next read.
          {pending > 0 &&
            ` Its ${counted(pending, `pending ${entry} goes`, `pending ${entries} go`)} to the other workers.`}
        </p>
        <BecomesManaged group={group} />
      </>
    ),
    verb: 'Delete',
    run: () =>
      finish(group, () =>
        call('deleteConsumer', { ...paramsOf(group), consumer: name }, { query }),
      ),
  }
}

export function setPosition(group: Group): Action {
  const { entry, entries } = wordsOf(group)
  return {
    title: `Seek ${shortName(group.group)} to a position`,
    says: `The group continues reading after its position${group.partitions ? ', in all partitions' : `, currently ${group.lastDeliveredId}`}. If you seek backward, its workers receive ${entries} a second time. If you seek forward, they never receive the ${entries} in between.`,
    fields: (
      <Field
        name="id"
        label="Continue after"
        hint={`Type 0 for the beginning, $ for the end, ${POSITION_FORMS}.`}
        isRequired
      />
    ),
    verb: 'Seek',
    isDangerous: true,
    run: async answers => {
      const id = answers.text('id') === '$' ? '$' : parsePosition(answers.text('id'))
      if (id === null) throw new Error(`type $, ${POSITION_FORMS}`)
      await call('setPosition', paramsOf(group), { body: { id } })
      return `The group continues after ${id === '$' ? `the last ${entry}` : id}.`
    },
  }
}

export function deleteGroup(group: Group): Action {
  const { key, group: name, lag, pending } = group
  return {
    title: `Delete the group ${shortName(name)}`,
    says: `The ${group.ofJobs ? 'queue keeps its jobs' : 'stream keeps its entries'}. The group loses its settings, its position and the ${wordsOf(group).counted(lag + pending)} that it has not finished. It cannot be undone.`,
    verb: 'Delete the group',
    isDangerous: true,
    name: confirmedName(name),
    run: async () => {
      await call('deleteGroup', paramsOf(group))
      go(streamPath(key))
      return `Deleted the group ${shortName(name)}.`
    },
  }
}
