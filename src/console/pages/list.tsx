// One list and its items.

import type { Bytes } from '../../api/schemas/common.ts'
import type { List } from '../../api/schemas/streams.ts'
import { type Action, ActionButton, confirmedName } from '../parts/action.tsx'
import { Charts } from '../parts/charts.tsx'
import { openDialog } from '../parts/dialog.tsx'
import { Empty, Facts, Heading, Loaded, Section } from '../parts/layout.tsx'
import { Name } from '../parts/name.tsx'
import { Pager, usePaging } from '../parts/pager.tsx'
import { Payload } from '../parts/payload.tsx'
import { figure, Table } from '../parts/table.tsx'
import { call } from '../state/request.ts'
import { useResource } from '../state/resource.ts'
import { go } from '../state/route.ts'
import { short, shortName } from '../text/bytes.ts'
import { counted, size } from '../text/format.ts'

type Item = List['items'][number]

const PREVIEW_CHARACTERS = 200

export function ListPage({ name: key }: { name: Bytes }) {
  const paging = usePaging()
  const list = useResource('getList', { key }, { query: { start: Number(paging.cursor) } })
  const { data } = list
  const tools = data && (
    <ActionButton
      may={data.may.includes('deleteList')}
      look="danger"
      action={() => deleteList(data)}
    >
      Delete
    </ActionButton>
  )
  const absent = <Empty title="There is no such list">A list exists only while it has items.</Empty>
  return (
    <>
      <Heading title={shortName(key)} tools={tools}>
        <a href="#/lists">Lists /</a> <Name of={key} />
      </Heading>
      <Loaded of={list} absent={absent}>
        {({ items, next, length, writeRate, bytes, shard, node }) => (
          <>
            <Facts of={{ Size: size(bytes), Shard: shard, Leader: node }} />
            <Charts of={{ key }} now={{ writeRate, length }} />
            <Section title="Items" note="from the left">
              <Items items={items} />
              <Pager paging={paging} next={next === null ? null : String(next)} />
            </Section>
          </>
        )}
      </Loaded>
    </>
  )
}

function Items({ items }: { items: readonly Item[] }) {
  const show = ({ index, value, bytes, truncated }: Item) =>
    openDialog(
      `Item ${index}`,
      <div class="stack">
        <Payload name="value" value={value} />
        {truncated && <p class="note">Showing only the start of {size(bytes)}.</p>}
      </div>,
      { isWide: true },
    )
  return (
    <Table<Item>
      rows={items}
      keyOf={({ index }) => index}
      empty={<Empty title="The list no longer has this many items" />}
      columns={[
        figure('Index', item => (
          <button type="button" class="link id" onClick={() => show(item)}>
            {item.index}
          </button>
        )),
        {
          title: 'Value',
          kind: 'fill',
          cell: ({ value }) => <bdi class="preview">{short(value, PREVIEW_CHARACTERS)}</bdi>,
        },
        figure('Size', ({ bytes }) => size(bytes)),
      ]}
    />
  )
}

function deleteList({ key, length }: List): Action {
  return {
    title: `Delete the list ${shortName(key)}`,
    says: `This deletes the list and its ${counted(length, 'item')}. It cannot be undone.`,
    verb: 'Delete the list',
    isDangerous: true,
    name: confirmedName(key),
    run: async () => {
      await call('deleteList', { key })
      go('lists')
      return `Deleted the list ${shortName(key)}.`
    },
  }
}
