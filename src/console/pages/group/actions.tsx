// What a user can do to the entries, the consumers and the position of a group.

import type { Bytes } from '../../../api/schemas/common.ts'
import type { Consumer, Group, Outcome } from '../../../api/schemas/groups.ts'
import { type Action, confirmedName } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { call } from '../../state/request.ts'
import { go, streamPath } from '../../state/route.ts'
import { isSame, short, visible } from '../../text/bytes.ts'
import {
  counted,
  duration,
  entries,
  POSITION_FORMS,
  parsePosition,
  sentence,
} from '../../text/format.ts'

/** Some pending entries, or all `count` of a consumer. */
export type Chosen =
  | { readonly ids: string[] }
  | { readonly consumer: Bytes; readonly count: number }

/** Workers that go on failing could keep a remedy from ever ending. */
const REQUESTS_MAX = 100

export const paramsOf = ({ key, group }: Group) => ({ key, group })

function inWords(chosen: Chosen): string {
  if ('consumer' in chosen) return `the ${entries(chosen.count)} of ${short(chosen.consumer)}`
  return chosen.ids.length === 1 ? `the entry ${chosen.ids[0]}` : entries(chosen.ids.length)
}

/** Repeats a request while entries remain. @returns the result in words */
async function finish(request: () => Promise<Outcome>): Promise<string> {
  let last = await request()
  let { done } = last
  for (let i = 1; i < REQUESTS_MAX && last.remaining > 0 && last.done > 0; i += 1) {
    last = await request()
    done += last.done
  }
  if (done === last.done) return sentence(visible(last.text))
  return `Done for ${entries(done)}.${last.remaining > 0 ? ' More remain: do it again.' : ''}`
}

export function BecomesManaged({ group }: { group: Group }) {
  if (group.managed) return null
  return (
    <p class="note">
      For this the group becomes managed: the broker delivers entries again that were given back,
      and keeps dead letters. Its workers need no change.
    </p>
  )
}

export function giveBack(group: Group, chosen: Chosen): Action {
  const body = 'ids' in chosen ? chosen : { consumer: chosen.consumer }
  return {
    title: `Give back ${inWords(chosen)}`,
    says: (
      <>
        <p>
          The workers that are running get them with their next reads. Nothing is lost. If their
          present consumer still works on them, they are processed twice.
        </p>
        <BecomesManaged group={group} />
      </>
    ),
    verb: 'Give back',
    run: () => finish(() => call('releaseEntries', paramsOf(group), { body })),
  }
}

export function handOver(group: Group, chosen: Chosen): Action {
  const from = 'consumer' in chosen ? chosen.consumer : null
  const others = (group.consumerList ?? [])
    .filter(({ name }) => !isSame(name, from))
    .toSorted((a, b) => a.idleMs - b.idleMs)
  const options = others.map(
    ({ name, idleMs }, i) => [i, `${short(name, 40)}, seen ${duration(idleMs)} ago`] as const,
  )
  return {
    title: `Hand over ${inWords(chosen)}`,
    says: 'The consumer that you choose claims them. It sees them only when it reads its own pending entries, which many workers do only at their start. If you are not sure, give them back instead.',
    fields: <Field name="to" label="To the consumer" options={options} />,
    verb: 'Hand over',
    run: answers => {
      const consumer = others[answers.whole('to')]?.name
      if (consumer === undefined) throw new Error('this group has no other consumer')
      const body = 'ids' in chosen ? { consumer, ...chosen } : { consumer, from: chosen.consumer }
      return finish(() => call('claimEntries', paramsOf(group), { body }))
    },
  }
}

export function setAside(group: Group, ids: string[]): Action {
  return {
    title: `Set aside ${inWords({ ids })}`,
    says: (
      <>
        <p>
          An entry that is set aside is a dead letter: the group goes on without it, and it is kept.
          When the cause is mended, you can redrive it.
        </p>
        <BecomesManaged group={group} />
      </>
    ),
    fields: (
      <Field
        name="reason"
        label="Reason"
        value="set aside in the console"
        hint="It is kept with the dead letter."
      />
    ),
    verb: 'Set aside',
    run: answers => {
      const reason = answers.text('reason')
      const body = { ids, ...(reason !== '' && { reason }) }
      return finish(() => call('deadLetterEntries', paramsOf(group), { body }))
    },
  }
}

export function acknowledge(group: Group, ids: string[]): Action {
  return {
    title: `Acknowledge ${inWords({ ids })}`,
    says: 'An acknowledged entry counts as done, although no worker has finished it. The group never gets it again. To keep it for later, set it aside instead.',
    verb: 'Acknowledge',
    isDangerous: true,
    run: async () => {
      const request = { query: { forward: true }, body: { ids } }
      const { acknowledged } = await call('ackEntries', paramsOf(group), request)
      return `Acknowledged ${entries(acknowledged)}.`
    },
  }
}

export function redrive(group: Group): Action {
  return {
    title: `Redrive the dead letters of ${short(group.group)}`,
    says: 'The group gets them again as new entries, the oldest first. Other groups do not. Mend the cause first, or they fail again.',
    fields: <Field name="count" label="How many" value={group.deadLetters} isRequired />,
    verb: 'Redrive',
    run: answers => {
      let count = answers.whole('count')
      return finish(async () => {
        const outcome = await call('redriveDeadLetters', paramsOf(group), { body: { count } })
        count -= outcome.done
        return count > 0 ? outcome : { ...outcome, remaining: 0 }
      })
    },
  }
}

export function removeConsumer(group: Group, { name, pending }: Consumer): Action {
  const query = { force: pending > 0 }
  return {
    title: `Remove the consumer ${short(name)}`,
    says: (
      <>
        <p>
          The group forgets it. If it is still running, it appears again with its next read.
          {pending > 0 &&
            ` Its ${counted(pending, 'pending entry goes', 'pending entries go')} to the other workers.`}
        </p>
        <BecomesManaged group={group} />
      </>
    ),
    verb: 'Remove',
    run: () =>
      finish(() => call('deleteConsumer', { ...paramsOf(group), consumer: name }, { query })),
  }
}

export function setPosition(group: Group): Action {
  return {
    title: `Set the position of ${short(group.group)}`,
    says: `The group reads on after the position, which is ${group.lastDeliveredId} now. With an earlier one its workers get entries a second time. With a later one they never get the entries in between.`,
    fields: (
      <Field
        name="id"
        label="Read on after"
        hint={`Type 0 for the beginning, $ for the end, ${POSITION_FORMS}.`}
        isRequired
      />
    ),
    verb: 'Set the position',
    isDangerous: true,
    run: async answers => {
      const id = answers.text('id') === '$' ? '$' : parsePosition(answers.text('id'))
      if (id === null) throw new Error(`type $, ${POSITION_FORMS}`)
      await call('setPosition', paramsOf(group), { body: { id } })
      return `The group reads on after ${id === '$' ? 'the last entry' : id}.`
    },
  }
}

export function deleteGroup(group: Group): Action {
  const { key, group: name, lag, pending } = group
  return {
    title: `Delete the group ${short(name)}`,
    says: `The stream keeps its entries. The group forgets its settings, its position and the ${entries(lag + pending)} that it has not finished. It cannot be undone.`,
    verb: 'Delete the group',
    isDangerous: true,
    name: confirmedName(name),
    run: async () => {
      await call('deleteGroup', paramsOf(group))
      go(streamPath(key))
      return `The group ${short(name)} is deleted.`
    },
  }
}
