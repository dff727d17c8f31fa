// Streams, lists or both, searched by a pattern.

import type { OperationId } from '../../api/routes.ts'
import type { Queue } from '../../api/schemas/queues.ts'
import { ActionButton } from '../parts/action.tsx'
import { Empty, Heading, Loaded, Missing } from '../parts/layout.tsx'
import { Pager, usePaging } from '../parts/pager.tsx'
import { SearchBox, useSearch } from '../parts/search-box.tsx'
import { useQueues } from '../state/queues.ts'
import { route, setParameters } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { count } from '../text/format.ts'
import { patternOf } from '../text/pattern.ts'
import { FoundJobs } from './jobs/links.tsx'
import { createQueue } from './jobs/queue-actions.tsx'
import { NoQueues, QueueTable, SORTED_COLUMNS, type Sort } from './queue-table.tsx'
import { addEntry } from './stream/actions.tsx'

type Props = { type: Queue['type'] | null; may: readonly OperationId[] }

export function QueuesPage({ type, may }: Props) {
  const search = useSearch()
  const asked = useStore(route).parameters.get('sort') ?? ''
  const sort = Object.hasOwn(SORTED_COLUMNS, asked) ? (asked as Sort) : 'name'
  const paging = usePaging(`${sort} ${search}`)
  const page = useQueues({
    ...(search !== '' && { match: patternOf(search) }),
    ...(type !== null && { type }),
    ...(paging.cursor !== null && { after: paging.cursor }),
    sort,
  })
  const title = type === null ? 'Streams and lists' : type === 'list' ? 'Lists' : 'Streams'
  const tools = (
    <>
      <SearchBox label="Name, or a pattern like shop:*" />
      <ActionButton
        may={type === 'stream' && may.includes('appendEntry')}
        action={() => addEntry(null)}
      >
        Add an entry
      </ActionButton>
      <ActionButton
        may={type === 'stream' && may.includes('configureJobQueue')}
        action={createQueue}
      >
        Create a queue
      </ActionButton>
    </>
  )
  return (
    <>
      <Heading title={title} tools={tools}>
        {title} {page.data && <small>{count(page.data.total)}</small>}
      </Heading>
      {type === null && search !== '' && <FoundJobs id={search} />}
      <section>
        <Loaded of={page}>
          {({ queues, next, missing }) => (
            <>
              <Missing nodes={missing} />
              <QueueTable
                queues={queues}
                type={type}
                sorting={{ by: sort, choose: by => setParameters({ sort: by }) }}
                empty={<Nothing search={search} type={type} may={may} />}
              />
              <Pager paging={paging} next={next} />
            </>
          )}
        </Loaded>
      </section>
    </>
  )
}

function Nothing({ search, type, may }: Props & { search: string }) {
  if (search !== '') {
    return (
      <Empty title="No names match">
        The search is case-sensitive. <code>*</code> matches any characters, and <code>?</code>{' '}
        matches one.
      </Empty>
    )
  }
  if (type !== 'list') return <NoQueues may={may} />
  return (
    <Empty title="There are no lists">
      A list exists while it has items. A client adds one with <code>RPUSH jobs resize</code>.
    </Empty>
  )
}
