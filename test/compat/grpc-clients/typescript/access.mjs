// What the programs of the contract share: their login, and their output.

import { readFileSync } from 'node:fs'

const { SLOTCAST_CACERT, SLOTCAST_USER, SLOTCAST_PASSWORD } = process.env

export const access = {
  tls: SLOTCAST_CACERT === undefined ? false : { ca: readFileSync(SLOTCAST_CACERT) },
  username: SLOTCAST_USER,
  password: SLOTCAST_PASSWORD,
  connectMs: 10_000,
}

export function tell(event, values = {}) {
  console.log(JSON.stringify({ event, ...values }))
}
