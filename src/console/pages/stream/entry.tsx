// One entry: a line of it in a table, and all of it in a dialog.

import type { ComponentChildren } from 'preact'
import { segmentOf } from '../../../api/address.ts'
import { ENDINGS, endingOf } from '../../../api/display.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { DeadLetter } from '../../../api/schemas/groups.ts'
import type { Attempt, Entry, EntryInGroup } from '../../../api/schemas/streams.ts'
import { ActionButton } from '../../parts/action.tsx'
import { openDialog } from '../../parts/dialog.tsx'
import { Empty, Loaded } from '../../parts/layout.tsx'
import { Name, Phrase } from '../../parts/name.tsx'
import { Payload } from '../../parts/payload.tsx'
import { figure, Table } from '../../parts/table.tsx'
import { useResource } from '../../state/resource.ts'
import { groupPath } from '../../state/route.ts'
import { short, shortName } from '../../text/bytes.ts'
import { count, moment, size, timeOfId } from '../../text/format.ts'
import { deleteEntry } from './actions.tsx'

const PREVIEW_FIELDS = 8
const SHOWN_FIELDS = 100
const SHOWN_GROUPS = 20

const STATES: Readonly<Record<Exclude<EntryInGroup['state'], 'done'>, string>> = {
  new: 'not delivered yet',
  held: 'waiting for an earlier entry',
  ready: 'ready for redelivery',
  waiting: 'waiting for a retry',
  leased: 'with a consumer',
}

type Props = {
  stream: Bytes
  id: string
  /** The entry is this dead letter. */
  letter?: DeadLetter
  /** Replaces the button that deletes the entry. */
  tools?: ComponentChildren
}

export function Preview({ fields }: Pick<Entry, 'fields'>) {
  return (
    <span class="preview">
      {fields.slice(0, PREVIEW_FIELDS).map(([name, value], i) => (
        <span key={i}>
          <bdi class="dim">{shortName(name, 40)}</bdi> <bdi>{short(value, 120)}</bdi>
        </span>
      ))}
    </span>
  )
}

export function showEntry(props: Props): void {
  const { id, letter } = props
  openDialog(letter ? `Dead letter ${letter.entryId}` : `Entry ${id}`, <Detail {...props} />, {
    isWide: true,
  })
}

export function EntryLink(props: Props) {
  return (
    <button type="button" class="link id" onClick={() => showEntry(props)}>
      {props.letter?.entryId ?? props.id}
    </button>
  )
}

function Detail({ stream: key, id, letter, tools }: Props) {
  const entry = useResource('getEntry', { key, id }, { everyMs: null })
  const absent = (
    <Empty title="The entry is no longer in the stream">It was deleted or trimmed.</Empty>
  )
  const added = timeOfId(id)
  return (
    <div class="stack">
      {letter && <Attempts history={letter.history} />}
      <Loaded of={entry} absent={absent}>
        {({ fields, bytes, truncated, endsAt, groups }) => (
          <>
            <p class="note">
              {size(bytes)}
              {added !== null && `, added at ${moment(added)}`}
              {endsAt !== null && `, expires at ${moment(endsAt)}`}
              {(truncated || fields.length > SHOWN_FIELDS) && '. Only its beginning is shown.'}
            </p>
            {(letter ? withoutNotes(fields) : fields)
              .slice(0, SHOWN_FIELDS)
              .map(([name, value], i) => (
                <Payload key={i} name={name} value={value} />
              ))}
            <InGroups stream={key} groups={groups?.slice(0, SHOWN_GROUPS) ?? []} />
          </>
        )}
      </Loaded>
      <div class="buttons">
        {tools ?? (
          <ActionButton
            may={entry.data?.may.includes('deleteEntry') ?? false}
            look="danger"
            action={() => deleteEntry(key, id)}
          >
            Delete the entry
          </ActionButton>
        )}
      </div>
    </div>
  )
}

/** The broker appends notes to a dead letter. The last one counts the others. */
function withoutNotes(fields: Entry['fields']): Entry['fields'] {
  const [name, others] = fields.at(-1) ?? []
  return name === '@notes' ? fields.slice(0, -1 - Number(others)) : fields
}

function InGroups({ stream, groups }: { stream: Bytes; groups: readonly EntryInGroup[] }) {
  return (
    <Table<EntryInGroup>
      rows={groups}
      keyOf={({ group }) => segmentOf(group)}
      columns={[
        {
          title: 'In group',
          cell: ({ group }) => <Name of={group} path={groupPath(stream, group)} />,
        },
        {
          title: 'State',
          cell: ({ state, history }) =>
            state === 'done' ? ENDINGS[endingOf(history)] : STATES[state],
        },
        {
          title: 'Consumer',
          isMinor: true,
          cell: ({ consumer }) => consumer !== null && <Name of={consumer} />,
        },
        figure('Deliveries', ({ deliveries }) => deliveries > 0 && count(deliveries)),
        {
          title: 'Last outcome',
          kind: 'fill',
          isMinor: true,
          cell: ({ history }) => short(history.at(-1)?.reason ?? ''),
        },
      ]}
    />
  )
}

/** The deliveries of an entry that have failed. */
function Attempts({ history }: { history: readonly Attempt[] }) {
  return (
    <Table<Attempt>
      rows={history}
      keyOf={attempt => history.indexOf(attempt)}
      columns={[
        { title: 'Failed at', cell: ({ at }) => moment(at) },
        { title: 'Consumer', cell: ({ consumer }) => <Name of={consumer} /> },
        { title: 'Reason', kind: 'fill', cell: ({ reason }) => <Phrase of={reason} /> },
      ]}
    />
  )
}
