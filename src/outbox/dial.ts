// Opens a connection to the primary server of the database.

import pg from 'pg'
import { DatabaseFailure, textOf } from './database-failure.ts'
import { connectionsOf } from './database-url.ts'

/** Opens a new connection to a server that accepts writes. @throws DatabaseFailure */
export type Dial = (() => Promise<pg.Client>) & {
  /** The schema that the URL gives to a table whose name has none. */
  readonly schema: string | null
}

/** @throws OperationalError CONFIG */
export function dialerOf(
  url: string,
  environment: Readonly<Record<string, string | undefined>>,
  _warn: (text: string) => void,
): Dial {
  const choices = connectionsOf(url, environment)
  const dial = async (): Promise<pg.Client> => {
    const errors: unknown[] = []
    let place = ''
    for (const choice of choices) {
      let client: pg.Client | undefined
      try {
        client = new pg.Client(choice)
        place = `${client.host}:${client.port} as ${client.user}`
        // The next query reports the loss of an idle connection.
        client.on('error', () => {})
        await client.connect()
        return client
      } catch (error) {
        client?.end().catch(() => {})
        errors.push(error)
      }
    }
    // What the server itself has said explains more than its lack of TLS.
    const said = errors.filter(error => error instanceof pg.DatabaseError)
    const texts = new Set((said.length > 0 ? said : errors.slice(-1)).map(textOf))
    throw new DatabaseFailure(`cannot connect to ${place}: ${[...texts].join('; ')}`)
  }
  return Object.assign(dial, { schema: null })
}
