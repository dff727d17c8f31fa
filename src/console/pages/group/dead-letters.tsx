// The dead letters of a group, with their reasons.

import type { Bytes } from '../../../api/schemas/common.ts'
import type { DeadLetter, Group } from '../../../api/schemas/groups.ts'
import { ActionButton } from '../../parts/action.tsx'
import { Empty, Loaded, Missing, Section } from '../../parts/layout.tsx'
import { Name, Phrase } from '../../parts/name.tsx'
import { Pager, usePaging } from '../../parts/pager.tsx'
import { figure, Table } from '../../parts/table.tsx'
import { useResource } from '../../state/resource.ts'
import { streamPath } from '../../state/route.ts'
import { count, moment } from '../../text/format.ts'
import { EntryLink, Preview } from '../stream/entry.tsx'
import { paramsOf, redrive } from './actions.tsx'

const PAGE_SIZE = 10

export function DeadLetters({ group }: { group: Group }) {
  const paging = usePaging()
  const query = {
    count: PAGE_SIZE,
    allowPartial: true,
    ...(paging.cursor !== null && { after: paging.cursor }),
  }
  const version = group.deadLetters
  const page = useResource('listDeadLetters', paramsOf(group), { query, version, everyMs: null })
  const stream = page.data?.key ?? null
  const tools = group.deadLetters > 0 && (
    <>
      {stream !== null && (
        <a class="button quiet" href={`#/${streamPath(stream)}`}>
          Open their stream
        </a>
      )}
      <ActionButton may={group.may.includes('redriveDeadLetters')} action={() => redrive(group)}>
        Redrive
      </ActionButton>
    </>
  )
  return (
    <Section title="Dead letters" note={count(group.deadLetters)} tools={tools}>
      <Loaded of={page}>
        {({ key, entries, next, missing }) => (
          <>
            <Missing nodes={missing} />
            <Letters stream={key ?? ''} letters={entries} />
            <Pager paging={paging} next={next} />
          </>
        )}
      </Loaded>
    </Section>
  )
}

function Letters({ stream, letters }: { stream: Bytes; letters: readonly DeadLetter[] }) {
  const link = (letter: DeadLetter) => (
    <EntryLink stream={letter.key ?? stream} id={letter.id.replace(/@.*/, '')} letter={letter} />
  )
  return (
    <Table<DeadLetter>
      rows={letters}
      keyOf={({ id }) => id}
      empty={
        <Empty title="There are no dead letters">
          Entries that fail too often, or that you reject, are kept here.
        </Empty>
      }
      columns={[
        { title: 'Entry', cell: link },
        { title: 'Reason', cell: ({ reason }) => <Phrase of={reason} /> },
        {
          title: 'Fields',
          kind: 'fill',
          isMinor: true,
          cell: ({ fields }) => <Preview fields={fields} />,
        },
        {
          title: 'Consumer',
          isMinor: true,
          cell: ({ consumer }) => consumer !== '' && <Name of={consumer} />,
        },
        figure('Deliveries', ({ deliveries }) => count(deliveries), { isMinor: true }),
        figure('Failed at', ({ at }) => moment(at)),
      ]}
    />
  )
}
