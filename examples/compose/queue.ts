// The queue that the producer and the workers of docker-compose.yml share.

import { readFileSync } from 'node:fs'
import { connect } from 'slotcast/client'

const { SLOTCAST_ADDRESS, SLOTCAST_PASSWORD_FILE } = process.env

export const client = await connect(SLOTCAST_ADDRESS, {
  ...(SLOTCAST_PASSWORD_FILE && { password: readFileSync(SLOTCAST_PASSWORD_FILE, 'utf8').trim() }),
  // The nodes start at the same time.
  connectMs: 60_000,
  deadlineMs: 60_000,
  // Docker may give containers proxy variables, and a proxy does not know the names of services.
  proxy: false,
})

export const invoices = client.queue<{ invoice: string }>('invoices')
