// One connection to PostgreSQL, which runs one query at a time and is opened again after any failure.

import pg, { type ClientConfig, type QueryResult } from 'pg'
import { OperationalError } from '../base/errors.ts'
import type { Ms } from '../base/types.ts'

/** A server that has vanished sends no error, so the client gives a query up after this time. */
const QUERY_MS: Ms = 60_000

/** The values of a row, by the position of their columns. */
export type Values = readonly unknown[]

export class DatabaseFailure extends OperationalError {
  /** The SQLSTATE, or '' if the server has sent none. */
  readonly state: string

  constructor(text: string, cause?: unknown) {
    super('PEER', `the database: ${text}`, cause)
    this.state = (cause instanceof pg.DatabaseError && cause.code) || ''
  }
}

export class Connection {
  readonly #choices: readonly ClientConfig[]
  #client: pg.Client | null = null
  #last: Promise<unknown> = Promise.resolve()

  /** @param choices are tried in turn */
  constructor(choices: readonly ClientConfig[]) {
    this.#choices = choices
  }

  /**
   * Without `values`, `text` may have several statements, which share a transaction.
   *
   * @returns the rows of each statement
   * @throws DatabaseFailure
   */
  query(text: string, values: Values = []): Promise<(readonly Values[])[]> {
    const result = this.#last.then(() => this.#run(text, values))
    this.#last = result.catch(() => {})
    return result
  }

  close(): void {
    this.#client?.end().catch(() => {})
    this.#client = null
  }

  async #run(text: string, values: Values): Promise<(readonly Values[])[]> {
    this.#client ??= await this.#open()
    try {
      const results: QueryResult | QueryResult[] = await this.#client.query({
        text,
        values: [...values],
        rowMode: 'array',
      })
      return [results].flat().map(({ rows }) => rows)
    } catch (error) {
      this.close()
      throw new DatabaseFailure(textOf(error), error)
    }
  }

  async #open(): Promise<pg.Client> {
    const errors: unknown[] = []
    let place = ''
    for (const choice of this.#choices) {
      let client: pg.Client | undefined
      try {
        client = new pg.Client({ ...choice, query_timeout: QUERY_MS })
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
}

/** A host with several addresses fails with an error that has no message of its own. */
function textOf(error: unknown): string {
  return error instanceof AggregateError ? textOf(error.errors[0]) : (error as Error).message
}
