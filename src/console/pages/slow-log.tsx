// The slow commands of all nodes.

import { useState } from 'preact/hooks'
import type { SlowCommand } from '../../api/schemas/nodes.ts'
import { type Action, ActionButton } from '../parts/action.tsx'
import { Empty, Heading, Loaded, Missing } from '../parts/layout.tsx'
import { Name } from '../parts/name.tsx'
import { NodeName } from '../parts/slot-map.tsx'
import { figure, Table } from '../parts/table.tsx'
import { call } from '../state/request.ts'
import { useResource } from '../state/resource.ts'
import { shortName } from '../text/bytes.ts'
import { counted, duration, moment } from '../text/format.ts'

const EVERY_MS = 5_000
/** The console asks for these every few seconds, and the nodes ask each other for their parts. */
const REPORT = /^SLOTCAST (QUEUES|GROUPS|FINDINGS|OVERVIEW|HISTORY)$/i

const isReport = ({ args: [name, subcommand] }: SlowCommand): boolean =>
  REPORT.test(`${name} ${subcommand}`)

const clear = (): Action => ({
  title: 'Clear the slow log',
  says: 'This clears the slow log on every node.',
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
  const [showsReports, setShowsReports] = useState(false)
  const hidden = showsReports ? 0 : (log.data?.entries.filter(isReport).length ?? 0)
  const tools = (
    <ActionButton may={log.data?.may.includes('resetSlowLog') ?? false} action={clear}>
      Clear
    </ActionButton>
  )
  const empty = (
    <Empty title="No slow commands">
      Each node logs the commands that take longer than its setting{' '}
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
                rows={entries.filter(entry => showsReports || !isReport(entry))}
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
              {hidden > 0 && (
                <p class="note">
                  {counted(hidden, 'monitoring query', 'monitoring queries')} not shown, such as
                  those of this console.{' '}
                  <button type="button" class="link" onClick={() => setShowsReports(true)}>
                    Show all
                  </button>
                </p>
              )}
            </>
          )}
        </Loaded>
      </section>
    </>
  )
}

function CommandLine({ args }: Pick<SlowCommand, 'args'>) {
  const text = args.map(arg => shortName(arg)).join(' ')
  return (
    <bdi class="preview" title={text}>
      {text}
    </bdi>
  )
}
