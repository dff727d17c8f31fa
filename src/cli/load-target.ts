// Connects to the cluster that takes the data. It is named as for `slotcast ctl`.

import { getCACertificates } from 'node:tls'
import type { Command } from 'commander'
import { OperationalError } from '../base/errors.ts'
import { type Client, connect } from '../client/client.ts'
import { withEachReading } from './access-flags.ts'
import { safeText } from './ctl/output/untrusted.ts'
import { targetOf } from './ctl/target.ts'

const CONNECT_MS = 5_000

/**
 * @param migrate the group of commands, which has the flags
 * @param role    what errors call the cluster
 * @throws OperationalError
 */
export async function connectTarget(
  migrate: Command,
  database = 0,
  role = 'the target',
): Promise<Client> {
  const { addresses: seeds, access } = targetOf(migrate)
  try {
    return await withEachReading(access, ({ tls, username, password }) =>
      connect({
        seeds,
        database,
        proxy: false,
        connectMs: CONNECT_MS,
        // bin/slotcast keeps Node.js from loading its usual CAs at each start.
        ...(tls && { tls: { ca: tls.ca ?? usualAuthorities(), ...tls } }),
        ...(username !== undefined && password !== undefined && { username, password }),
      }),
    )
  } catch (error) {
    const why = safeText((error as Error).message.replace(/\s*\n\s*/g, ' '))
    throw new OperationalError('PEER', `${role}: ${why}`, error)
  }
}

function usualAuthorities(): string {
  return [...getCACertificates('bundled'), ...getCACertificates('extra')].join('\n')
}
