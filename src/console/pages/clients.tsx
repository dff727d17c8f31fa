// The connections of all nodes.

import { age } from '../../api/display.ts'
import { type Action, ActionButton } from '../parts/action.tsx'
import { Empty, Heading, Loaded, Missing, Tag } from '../parts/layout.tsx'
import { Name } from '../parts/name.tsx'
import { SearchBox, useSearch } from '../parts/search-box.tsx'
import { NodeName } from '../parts/slot-map.tsx'
import { figure, Table } from '../parts/table.tsx'
import { asRequestError, call } from '../state/request.ts'
import { useResource } from '../state/resource.ts'
import { short, shortName } from '../text/bytes.ts'
import { type Connection, connectionsOf } from '../text/connections.ts'
import { count, counted, size } from '../text/format.ts'

const EVERY_MS = 5_000
const PROTOCOLS: Readonly<Record<string, string>> = { resp: 'RESP', grpc: 'gRPC', http: 'HTTP' }

export function ClientsPage() {
  const search = useSearch().toWellFormed()
  const query = search === '' ? {} : { search }
  const page = useResource('listClients', {}, { query, everyMs: EVERY_MS })
  const empty = <Empty title={search === '' ? 'No clients are connected' : 'No clients match'} />
  return (
    <>
      <Heading title="Clients" tools={<SearchBox label="Name, address or user" />}>
        Clients {page.data && <small>{counted(page.data.total, 'session')}</small>}
      </Heading>
      <section class="dense">
        <Loaded of={page}>
          {({ clients, total, missing, may }) => (
            <>
              <Missing nodes={missing} />
              {total === 0 ? (
                empty
              ) : (
                <Clients clients={connectionsOf(clients)} mayKill={may.includes('killClient')} />
              )}
              {total > clients.length && (
                <p class="note">
                  Showing the first {count(clients.length)} sessions. Search to find others.
                </p>
              )}
            </>
          )}
        </Loaded>
      </section>
    </>
  )
}

function Clients({ clients, mayKill }: { clients: readonly Connection[]; mayKill: boolean }) {
  const minor = { isMinor: true }
  return (
    <Table<Connection>
      rows={clients}
      keyOf={({ node, id }) => `${node} ${id}`}
      columns={[
        { title: 'Node', cell: ({ node }) => <NodeName of={node} /> },
        {
          title: 'Client',
          kind: 'fill',
          cell: ({ name, address, library }) => (
            <>
              {name !== '' && <b>{shortName(name, 40)}</b>} {address}{' '}
              <span class="dim">{short(library, 40)}</span>
            </>
          ),
        },
        {
          title: 'Protocol',
          cell: ({ protocol, ids }) => (
            <>
              {PROTOCOLS[protocol] ?? protocol}{' '}
              {ids.length > 1 && <span class="dim minor">{ids.length} sessions</span>}
            </>
          ),
        },
        { title: 'User', cell: ({ user }) => <Name of={user} />, ...minor },
        {
          title: 'Last command',
          cell: ({ lastCommand, blocked, subscriptions }) => (
            <>
              <code>{short(lastCommand, 30)}</code> {blocked && <Tag tone="plain">blocked</Tag>}
              {subscriptions > 0 && <Tag tone="plain">subscribed</Tag>}
            </>
          ),
          ...minor,
        },
        figure('Commands', ({ commands }) => count(commands), minor),
        figure('Unread', ({ unreadBytes }) => size(unreadBytes), {
          ...minor,
          hint: 'Replies that the client has not read yet',
        }),
        figure('Idle', ({ idleMs }) => (idleMs === 0 ? '0 s' : age(idleMs)), minor),
        figure('Age', ({ ageMs }) => (ageMs === 0 ? '0 s' : age(ageMs)), minor),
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

function disconnect({ node, ids, address }: Connection): Action {
  return {
    title: `Disconnect ${address}`,
    says: `${node} disconnects this client. Commands in flight get no reply, and its pending entries stay pending. Most clients reconnect immediately.`,
    verb: 'Disconnect',
    isDangerous: true,
    run: async () => {
      const results = await Promise.allSettled(ids.map(id => call('killClient', { node, id })))
      const errors = results.flatMap(each => (each.status === 'rejected' ? [each.reason] : []))
      // Some of its sessions may have ended by themselves.
      const error = errors.find(each => asRequestError(each).status !== 404)
      if (error !== undefined || errors.length === ids.length) throw error ?? errors[0]
      return `Disconnected ${address}.`
    },
  }
}
