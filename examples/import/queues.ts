// What the application and its worker share.

import pg from 'pg'
import { connect } from 'slotcast/client'

const { SLOTCAST_ADDRESS = '127.0.0.1:7101', DATABASE_URL } = process.env

export const pool = new pg.Pool({ connectionString: DATABASE_URL })
export const client = await connect(SLOTCAST_ADDRESS, { lazy: true })

/** The job of an import has the id and the tenant of its row, and needs no data. */
export const imports = client.queue<null>('imports')

/** A part names the lines `first` to `last` of an import, and its result is the sum of their amounts. */
export const parts = client.queue<{ id: string; first: number; last: number }>('import-parts')

/** Chooses the row of an import that has not ended. */
export const UNFINISHED = `tenant = $1 AND id = $2 AND state IN ('open', 'failed')`
