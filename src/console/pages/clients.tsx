// The connections of all nodes.

import type { Client } from '../../api/schemas/nodes.ts'
import { type Action, ActionButton } from '../parts/action.tsx'
import { Empty, Heading, Loaded, Missing, Tag } from '../parts/layout.tsx'
import { Name } from '../parts/name.tsx'
import { SearchBox, useSearch } from '../parts/search-box.tsx'
import { NodeName } from '../parts/slot-map.tsx'
import { figure, Table } from '../parts/table.tsx'
import { call } from '../state/request.ts'
import { useResource } from '../state/resource.ts'
import { short } from '../text/bytes.ts'
import { count, duration, size } from '../text/format.ts'

const EVERY_MS = 5_000

export function ClientsPage() {
  const search = useSearch().toWellFormed()
  const query = search === '' ? {} : { search }
  const page = useResource('listClients', {}, { query, everyMs: EVERY_MS })
  const empty = <Empty title={search === '' ? 'No client is connected' : 'No client matches'} />
  return (
    <>
      <Heading title="Clients" tools={<SearchBox label="Name, address or user" />}>
        Clients {page.data && <small>{count(page.data.total)}</small>}
      </Heading>
      <section>
        <Loaded of={page}>
          {({ clients, total, missing, may }) => (
            <>
              <Missing nodes={missing} />
              {total === 0 ? (
                empty
              ) : (
                <Clients clients={clients} mayKill={may.includes('killClient')} />
              )}
              {total > clients.length && (
                <p class="note">
                  These are {count(clients.length)} of them. Search to find others.
                </p>
              )}
            </>
          )}
        </Loaded>
      </section>
    </>
  )
}

function Clients({ clients, mayKill }: { clients: readonly Client[]; mayKill: boolean }) {
  const minor = { isMinor: true }
  return (
    <Table<Client>
      rows={clients}
      keyOf={({ node, id }) => `${node} ${id}`}
      columns={[
        { title: 'Node', cell: ({ node }) => <NodeName of={node} /> },
        {
          title: 'Client',
          kind: 'fill',
          cell: ({ name, address, library }) => (
            <>
              {name !== '' && <b>{short(name, 40)}</b>} {address}{' '}
              <span class="dim">{short(library, 40)}</span>
            </>
          ),
        },
        { title: 'User', cell: ({ user }) => <Name of={user} />, ...minor },
        {
          title: 'Last command',
          cell: ({ lastCommand, blocked, subscriptions }) => (
            <>
              <code>{short(lastCommand, 30)}</code> {blocked && <Tag tone="plain">waits</Tag>}
              {subscriptions > 0 && <Tag tone="plain">subscribes</Tag>}
            </>
          ),
          ...minor,
        },
        figure('Commands', ({ commands }) => count(commands), minor),
        figure('Unread', ({ unreadBytes }) => size(unreadBytes), {
          ...minor,
          hint: 'Replies that it has not taken',
        }),
        figure('Idle', ({ idleMs }) => (idleMs === 0 ? '0 s' : duration(idleMs)), minor),
        figure('Age', ({ ageMs }) => (ageMs === 0 ? '0 s' : duration(ageMs)), minor),
        mayKill && {
          title: 'Actions',
          kind: 'tools',
          cell: client => (
            <ActionButton may look="quiet" action={() => disconnect(client)}>
              Disconnect
            </ActionButton>
          ),
        },
      ]}
    />
  )
}

function disconnect({ node, id, address }: Client): Action {
  return {
    title: `Disconnect ${address}`,
    says: `${node} closes this connection. Its open commands get no reply, and its pending entries stay pending. Most clients connect again at once.`,
    verb: 'Disconnect',
    isDangerous: true,
    run: async () => {
      await call('killClient', { node, id })
      return `${address} is disconnected.`
    },
  }
}
