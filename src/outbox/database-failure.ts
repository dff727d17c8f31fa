// A failure of PostgreSQL, or of the way to it.

import pg from 'pg'
import { OperationalError } from '../base/errors.ts'

/** The class of SQLSTATEs for a value that cannot be converted, such as text that is not UTF-8. */
export const DATA_EXCEPTION = '22'
export const LOCK_NOT_AVAILABLE = '55P03'
export const QUERY_CANCELED = '57014'
/** The last two are the classes of violated constraints and of errors that a trigger raises. */
const STATEMENT_STATES = [DATA_EXCEPTION, LOCK_NOT_AVAILABLE, QUERY_CANCELED, '23', 'P0']
const OUTAGE_STATES = ['08', '57P']

export class DatabaseFailure extends OperationalError {
  /** The SQLSTATE, or '' if the server has sent none. */
  readonly state: string

  constructor(text: string, cause?: unknown) {
    super('PEER', `the database: ${text}`, cause)
    this.state = (cause instanceof pg.DatabaseError && cause.code) || ''
  }

  /** Whether the server has refused only a statement, so that the connection is as good as before. */
  get concernsStatement(): boolean {
    return STATEMENT_STATES.some(state => this.state.startsWith(state))
  }

  /** Whether the server cannot be reached, or is stopping or starting. */
  get isOutage(): boolean {
    return this.state === '' || OUTAGE_STATES.some(state => this.state.startsWith(state))
  }
}

/** A host with several addresses fails with an error that has no message of its own. */
export function textOf(error: unknown): string {
  return error instanceof AggregateError ? textOf(error.errors[0]) : (error as Error).message
}
