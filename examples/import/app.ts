// What a web application would do in its requests. Each is one transaction, and none needs the cluster to be up.

import { readFileSync } from 'node:fs'
import { client, imports, pool, UNFINISHED } from './queues.ts'

const [action, tenant = '', id = '', argument = ''] = process.argv.slice(2)
const db = await pool.connect()

async function upload(file: string): Promise<void> {
  const lines = readFileSync(file, 'utf8').trim().split('\n')
  await db.query('INSERT INTO imports (tenant, id, lines) VALUES ($1, $2, $3)', [tenant, id, lines])
  await imports.addInTransaction(db, null, { tenant, id })
}

async function approve(by: string): Promise<void> {
  const sql = `UPDATE imports SET approved_by = $3 WHERE ${UNFINISHED} AND approved_by IS NULL`
  const { rowCount } = await db.query(sql, [tenant, id, by])
  if (rowCount === 0) throw new Error(`${id} needs no approval`)
  await imports.signalInTransaction(db, id, 'approval', { by }, { tenant })
}

async function cancel(): Promise<void> {
  const sql = `UPDATE imports SET state = 'cancelled' WHERE ${UNFINISHED}`
  const { rowCount } = await db.query(sql, [tenant, id])
  if (rowCount === 0) throw new Error(`${id} is unknown or has ended`)
  await imports.removeInTransaction(db, id, { tenant }) // This also removes the unfinished parts.
}

try {
  await db.query('BEGIN')
  if (action === 'upload') await upload(argument)
  else if (action === 'approve') await approve(argument)
  else if (action === 'cancel') await cancel()
  else throw new Error('usage: upload TENANT ID FILE | approve TENANT ID NAME | cancel TENANT ID')
  await db.query('COMMIT')
} catch (error) {
  console.error((error as Error).message)
  process.exitCode = 1
} finally {
  db.release(true) // This rolls back a transaction that was not committed.
  await Promise.all([pool.end(), client.close()])
}
