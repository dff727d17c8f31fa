// The ids that a queue remembers, what they cost, and the way to shorten their time.

import type { VNode } from 'preact'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { JobQueue } from '../../../api/schemas/jobs.ts'
import { type Action, ActionButton } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { Facts, Section } from '../../parts/layout.tsx'
import { call } from '../../state/request.ts'
import { shortName } from '../../text/bytes.ts'
import { count, exactDuration, size } from '../../text/format.ts'

export function Ids({ queue, of: { ids, may } }: { queue: Bytes; of: JobQueue }): VNode | null {
  if (!ids?.count) return null
  const tools = (
    <ActionButton may={may.includes('shortenJobIds')} action={() => shortenIds(queue)}>
      Shorten
    </ActionButton>
  )
  return (
    <Section title="Ids" note="on each replica" tools={tools}>
      <Facts
        of={{
          Remembered: count(ids.count),
          Memory: size(ids.memoryBytes),
          Disk: size(ids.diskBytes),
          ...(ids.strings > 0 && { 'As strings': count(ids.strings) }),
        }}
      />
    </Section>
  )
}

function shortenIds(key: Bytes): Action {
  return {
    title: `Shorten the ids of ${shortName(key)}`,
    says: 'The queue forgets its present ids and results sooner, and a job with such an id can then be added again. Later jobs have the time that their producer gives them.',
    fields: (
      <Field name="time" label="Time" hint="Counted from each add, such as 1 h." isRequired />
    ),
    verb: 'Shorten',
    isDangerous: true,
    run: async answers => {
      const rememberMs = answers.duration('time')
      await call('shortenJobIds', { key }, { body: { rememberMs } })
      return `The present ids expire ${exactDuration(rememberMs)} after their add at the latest.`
    },
  }
}
