// How commands come by a hash without meeting its expired fields.

import type { Argv } from '../../../base/argv.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { ExpiringHash } from '../expiring-hash.ts'
import { Hash, type HashView } from '../hash.ts'

/** The living fields at `key`, null if there is no key, or WRONGTYPE. */
export function hashToRead(state: Keyspace, key: string): HashView | ErrorReply | null {
  const hash = state.typed(key, 'hash')
  return hash instanceof Hash ? hash.at(state.shared.expiryNow) : hash
}

/**
 * The hash that word 1 names, for a write of the fields in every `step`th word of [first, end). Those of them that have
 * expired are removed first. Other expired fields stay, since there may be millions.
 */
export function hashToChange(
  state: Keyspace,
  argv: Argv,
  first: number,
  end: number,
  step = 1,
): Hash | ErrorReply | null {
  const key = argv.key(1)
  const hash = state.typed(key, 'hash')
  const now = state.shared.expiryNow
  if (!(hash instanceof ExpiringHash) || hash.nextExpiry > now) return hash
  const expired: Buffer[] = []
  for (let i = first; i < end; i += step) {
    const field = argv.bytes(i)
    // Without its expiry, a field that is named again is not listed again.
    if (hash.hasExpired(now, field) && hash.persist(field)) expired.push(field)
  }
  if (expired.length === 0) return hash
  hash.removeFields(expired)
  noteSet(state, 'hexpired', key)
  return state.typed(key, 'hash')
}

export function createHash(state: Keyspace, key: string): Hash {
  const hash = new Hash()
  state.put(key, hash)
  return hash
}

/** Ends a change of the hash at `key`. The key may have another object afterwards. */
export function noteSet(state: Keyspace, event: string, key: string): void {
  state.noteChange(key)
  state.notify(EVENT.HASH, event, key)
}

/** Removes the expiries of the fields in every second word of [first, end). */
export function persistPairs(hash: Hash, argv: Argv, first: number, end: number): void {
  if (!(hash instanceof ExpiringHash)) return
  for (let i = first; i < end; i += 2) hash.persist(argv.buffer, argv.from(i), argv.to(i))
}
