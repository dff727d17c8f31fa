// What a user can do to a stream and its entries.

import { useState } from 'preact/hooks'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Stream } from '../../../api/schemas/streams.ts'
import { type Action, confirmedName } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { call } from '../../state/request.ts'
import { go, streamPath } from '../../state/route.ts'
import { shortName } from '../../text/bytes.ts'
import { counted, entries, POSITION_FORMS, parsePosition } from '../../text/format.ts'

/** @param known null: the user names the stream */
export function addEntry(known: Bytes | null): Action {
  return {
    title: known === null ? 'Add an entry' : `Add an entry to ${shortName(known)}`,
    says: 'Every group and reader of the stream receives it like any other entry.',
    fields: (
      <>
        {known === null && (
          <Field name="key" label="Stream" hint="It is created if it does not exist." isRequired />
        )}
        <FieldRows />
      </>
    ),
    verb: 'Add',
    run: async answers => {
      const key = known ?? answers.raw('key').toWellFormed()
      const values = answers.all('value')
      const pairs = answers.all('field').map((name, i): [string, string] => [name, values[i] ?? ''])
      const body = pairs.filter(([name, value]) => name !== '' || value !== '')
      const { id } = await call('appendEntry', { key }, { query: { forward: true }, body })
      if (known === null) go(streamPath(key))
      return `Added the entry ${id}.`
    },
  }
}

function FieldRows() {
  const [rows, setRows] = useState([1])
  return (
    <>
      {rows.map(row => (
        <div class="pair uneven" key={row}>
          <input
            name="field"
            aria-label={`Field ${row}`}
            placeholder="Field"
            required={row === 1}
            autocomplete="off"
          />
          <textarea
            name="value"
            aria-label={`Value ${row}`}
            placeholder="Value"
            rows={1}
            spellcheck={false}
          />
        </div>
      ))}
      <div>
        <button type="button" class="link" onClick={() => setRows([...rows, rows.length + 1])}>
          Another field
        </button>
      </div>
    </>
  )
}

export function trim({ key, length, lag, pending }: Stream): Action {
  return {
    title: `Trim ${shortName(key)}`,
    says: (
      <>
        <p>This deletes the oldest of its {entries(length)}. It cannot be undone.</p>
        {lag > 0 && (
          <p class="note warning">
            A group has not received {entries(lag)} yet. It will never get those that you delete.
          </p>
        )}
        {pending > 0 && (
          <p class="note warning">
            Workers have not acknowledged {entries(pending)} yet. Those that you delete cannot be
            delivered again.
          </p>
        )}
      </>
    ),
    fields: (
      <>
        <Field name="keep" label="Keep the newest" placeholder="1000" hint="A number of entries." />
        <Field
          name="before"
          label="Or delete entries before"
          placeholder="7 d"
          hint={`Type ${POSITION_FORMS}.`}
        />
      </>
    ),
    verb: 'Trim',
    isDangerous: true,
    run: async answers => {
      const before = answers.text('before')
      if ((before === '') === (answers.text('keep') === ''))
        throw new Error('fill in exactly one of the two fields')
      const minId = parsePosition(before)
      if (before !== '' && minId === null) throw new Error(`type ${POSITION_FORMS}`)
      const body = minId === null ? { maxLength: answers.whole('keep') } : { minId }
      const { deleted } = await call('trimStream', { key }, { body })
      return `Deleted ${entries(deleted)}.`
    },
  }
}

export function deleteStream({ key, length, groupCount }: Stream): Action {
  return {
    title: `Delete the stream ${shortName(key)}`,
    says: `This deletes its ${entries(length)}, its ${counted(groupCount, 'group')} and its settings. It cannot be undone. Dead letters and delayed entries stay: they are stored in separate streams.`,
    verb: 'Delete the stream',
    isDangerous: true,
    name: confirmedName(key),
    run: async () => {
      await call('deleteStream', { key })
      go('streams')
      return `Deleted the stream ${shortName(key)}.`
    },
  }
}

export function deleteEntry(key: Bytes, id: string): Action {
  return {
    title: `Delete the entry ${id}`,
    says: 'Groups that have not received it will never get it. It cannot be undone.',
    verb: 'Delete the entry',
    isDangerous: true,
    run: async () => {
      const { deleted } = await call('deleteEntry', { key, id })
      return deleted === 0 ? 'The entry was already gone.' : `Deleted the entry ${id}.`
    },
  }
}
