// The channels that have subscribers, on all nodes.

import { segmentOf } from '../../api/address.ts'
import type { Channel } from '../../api/schemas/nodes.ts'
import { Empty, Heading, Loaded, Missing } from '../parts/layout.tsx'
import { Name } from '../parts/name.tsx'
import { SearchBox, useSearch } from '../parts/search-box.tsx'
import { figure, Table } from '../parts/table.tsx'
import { useResource } from '../state/resource.ts'
import { count, counted } from '../text/format.ts'
import { patternOf } from '../text/pattern.ts'

const EVERY_MS = 5_000

export function ChannelsPage() {
  const search = useSearch()
  const query = search === '' ? {} : { match: patternOf(search) }
  const page = useResource('listChannels', {}, { query, everyMs: EVERY_MS })
  const empty = (
    <Empty title={search === '' ? 'No channels have subscribers' : 'No channels match'}>
      A channel exists while a client is subscribed to it, for example with{' '}
      <code>SUBSCRIBE news</code>. Its messages are not stored.
    </Empty>
  )
  return (
    <>
      <Heading title="Channels" tools={<SearchBox label="Name, or a pattern like news.*" />} />
      <section>
        <Loaded of={page}>
          {({ channels, truncated, patterns, missing }) => (
            <>
              <Missing nodes={missing} />
              <Table<Channel>
                rows={channels}
                keyOf={({ name, sharded }) => `${sharded} ${segmentOf(name)}`}
                empty={empty}
                columns={[
                  { title: 'Name', kind: 'fill', cell: ({ name }) => <Name of={name} /> },
                  { title: 'Kind', cell: ({ sharded }) => (sharded ? 'sharded' : 'global') },
                  figure('Subscribers', ({ subscribers }) => count(subscribers)),
                  { title: 'On nodes', isMinor: true, cell: ({ nodes }) => nodes.join(', ') },
                ]}
              />
              {truncated && <p class="note">There are more channels. Search to find them.</p>}
              {patterns > 0 && (
                <p class="note">Clients also subscribe to {counted(patterns, 'pattern')}.</p>
              )}
            </>
          )}
        </Loaded>
      </section>
    </>
  )
}
