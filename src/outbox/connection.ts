// One connection to PostgreSQL, which runs one query at a time and is opened again after any failure.

import type pg from 'pg'
import type { QueryResult } from 'pg'
import { DatabaseFailure, textOf } from './database-failure.ts'
import type { Dial } from './dial.ts'

/** The values of a row, by the position of their columns. */
export type Values = readonly unknown[]

export class Connection {
  readonly #dial: Dial
  #client: pg.Client | null = null
  #last: Promise<unknown> = Promise.resolve()

  constructor(dial: Dial) {
    this.#dial = dial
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
    this.#client ??= await this.#dial()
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
}
