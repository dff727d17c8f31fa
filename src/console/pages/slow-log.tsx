// The slow commands of all nodes.

import type { SlowCommand } from '../../api/schemas/nodes.ts'
import { type Action, ActionButton } from '../parts/action.tsx'
import { Empty, Heading, Loaded, Missing } from '../parts/layout.tsx'
import { Name } from '../parts/name.tsx'
import { NodeName } from '../parts/slot-map.tsx'
import { figure, Table } from '../parts/table.tsx'
import { call } from '../state/request.ts'
import { useResource } from '../state/resource.ts'
import { short } from '../text/bytes.ts'
import { duration, moment } from '../text/format.ts'

const EVERY_MS = 5_000

const clear = (): Action => ({
  title: 'Clear the slow log',
  says: 'Every node forgets its slow commands.',
  verb: 'Clear',
  isDangerous: true,
  run: async () => {
    const { missing } = await call('resetSlowLog', {})
    const except = missing.length === 0 ? '' : `, except on ${missing.join(', ')}`
    return `The slow log is cleared${except}.`
  },
})

export function SlowLogPage() {
  const log = useResource('getSlowLog', {}, { everyMs: EVERY_MS })
  const tools = (
    <ActionButton may={log.data?.may.includes('resetSlowLog') ?? false} action={clear}>
      Clear
    </ActionButton>
  )
  const empty = (
    <Empty title="No command was slow">
      A node notes the commands that take longer than its setting{' '}
      <code>slowlog-log-slower-than</code>.
    </Empty>
  )
  return (
    <>
      <Heading title="Slow log" tools={tools} />
      <section>
        <Loaded of={log}>
          {({ entries, missing }) => (
            <>
              <Missing nodes={missing} />
              <Table<SlowCommand>
                rows={entries}
                keyOf={({ node, id }) => `${node} ${id}`}
                empty={empty}
                columns={[
                  { title: 'Time', cell: ({ at }) => moment(at) },
                  figure('Took', ({ durationUs }) => duration(durationUs / 1000)),
                  {
                    title: 'Command',
                    kind: 'fill',
                    cell: ({ args }) => <CommandLine args={args} />,
                  },
                  {
                    title: 'Client',
                    isMinor: true,
                    cell: each => <Name of={each.clientName || each.address || '–'} />,
                  },
                  { title: 'Node', isMinor: true, cell: ({ node }) => <NodeName of={node} /> },
                ]}
              />
            </>
          )}
        </Loaded>
      </section>
    </>
  )
}

function CommandLine({ args }: Pick<SlowCommand, 'args'>) {
  const text = args.map(arg => short(arg)).join(' ')
  return (
    <bdi class="preview" title={text}>
      {text}
    </bdi>
  )
}
