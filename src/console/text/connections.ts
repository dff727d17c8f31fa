// The rows of the clients page. A gRPC or HTTP connection has a session for each open call, and is shown once.

import type { Client } from '../../api/schemas/nodes.ts'

/** The figures are those of all its sessions, and `id` is that of the oldest. */
export type Connection = Client & { readonly ids: readonly number[] }

export function connectionsOf(sessions: readonly Client[]): Connection[] {
  const connections = new Map<string, Connection>()
  for (const session of sessions) {
    const key = [session.node, session.address, session.protocol, session.user].join(' ')
    const known = connections.get(key)
    connections.set(key, known ? merged(known, session) : { ...session, ids: [session.id] })
  }
  return [...connections.values()]
}

function merged(known: Connection, session: Client): Connection {
  return {
    ...known,
    ids: [...known.ids, session.id],
    name: known.name || session.name,
    library: known.library || session.library,
    lastCommand: (session.idleMs < known.idleMs ? session : known).lastCommand,
    idleMs: Math.min(known.idleMs, session.idleMs),
    ageMs: Math.max(known.ageMs, session.ageMs),
    blocked: known.blocked || session.blocked,
    subscriptions: known.subscriptions + session.subscriptions,
    commands: known.commands + session.commands,
    bytesIn: known.bytesIn + session.bytesIn,
    bytesOut: known.bytesOut + session.bytesOut,
    unreadBytes: known.unreadBytes + session.unreadBytes,
  }
}
