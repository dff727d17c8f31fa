// The command that removes expired keys. Only leaders propose it.
//
// It names keys, and removes those that have expired at the time of its entry. So a key whose expiry was
// extended in the meantime stays. Each time that it names a hash, it removes some of its expired fields. It renews
// the record of a job that still exists. The leader names such a key twice if it has not found the job on disk.

import type { Argv } from '../../../base/argv.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { OK } from '../../replies/reply.ts'
import { renewalOf } from '../../stream/jobs/record-expiry.ts'
import { EVENT } from '../key-events.ts'

/** Logs contain this name, so it cannot change. */
const NAME = 'slotcast.bury'

export const expireDueKeys = command(NAME, {
  parse: asIs,
  apply(state, argv) {
    let told: string | null = null
    const keys = Array.from({ length: argv.count - 1 }, (_, i) => argv.latin1(i + 1))
    for (const [i, key] of keys.entries()) {
      if (!state.expireDue(key, record => renewalOf(state, record, keys[i + 1] === key))) continue
      if (key !== told) state.notify(EVENT.HASH, 'hexpired', key)
      told = key
    }
    return OK
  },
})

/** Fills `argv` with the command for `keys` (latin1). */
export function activeExpireCommand(argv: Argv, keys: readonly string[]): void {
  argv.assign([NAME, ...keys.map(key => Buffer.from(key, 'latin1'))])
}
