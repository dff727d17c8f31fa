// A failure of PostgreSQL, or of the way to it.

import pg from 'pg'
import { OperationalError } from '../base/errors.ts'

export class DatabaseFailure extends OperationalError {
  /** The SQLSTATE, or '' if the server has sent none. */
  readonly state: string

  constructor(text: string, cause?: unknown) {
    super('PEER', `the database: ${text}`, cause)
    this.state = (cause instanceof pg.DatabaseError && cause.code) || ''
  }
}

/** A host with several addresses fails with an error that has no message of its own. */
export function textOf(error: unknown): string {
  return error instanceof AggregateError ? textOf(error.errors[0]) : (error as Error).message
}
