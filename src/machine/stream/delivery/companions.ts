// Companion streams: where a stream's delayed entries wait, and where its dead letters go. Keys are latin1 text.
//
// A companion is in the slot of its stream. A key with a hash tag keeps it, and any other key becomes the tag.

import { limits } from '../../../base/limits.ts'
import { fail } from '../../replies/reply.ts'
import type { Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'

export const noCompanion = fail(
  'ERR this key has no companion streams: it is empty, too long, or has } without a hash tag',
)
export const ownDeadLetter = fail('ERR a stream cannot be its own dead-letter stream')

/** @returns null: no name can be made that is in the slot of `key` */
export function companionOf(key: string, suffix: string): string | null {
  const open = key.indexOf('{')
  const hasTag = open >= 0 && key.indexOf('}', open) > open + 1
  if (!hasTag && (key === '' || key.includes('}'))) return null
  const companion = hasTag ? `${key}:${suffix}` : `{${key}}:${suffix}`
  return companion.length > limits.keyBytesMax ? null : companion
}

export function laterKeyOf(key: string): string | null {
  return companionOf(key, 'later')
}

/** The keys whose delayed entries wait in `laterKey`. `q` and `{q}` have the same companion. */
export function targetKeysOf(laterKey: string): string[] {
  if (!laterKey.endsWith(':later')) return []
  const tagged = laterKey.slice(0, -':later'.length)
  return [tagged.slice(1, -1), tagged].filter(key => laterKeyOf(key) === laterKey)
}

/** The dead-letter stream of the group `name`; null: it has none. */
export function deadLetterKeyOf(key: string, name: string, group: Group): string | null {
  const named = group.management?.settings.deadLetter ?? ''
  // RENAME can give a stream the name of its dead-letter stream.
  return named === '' || named === key ? companionOf(key, `dead:${name}`) : named
}

/** Where the expired entries of the stream at `key` go, if its setting is `named`; null: it has no companions. */
export function expiredKeyOf(key: string, named: string): string | null {
  // RENAME can give a stream the name of its dead-letter stream.
  return named === key ? companionOf(key, 'dead') : named
}

/** All dead-letter streams that the stream at `key` and its groups write to, each once. They need not exist. */
export function deadLetterKeysOf(key: string, { groups, delivery }: Stream): string[] {
  const keys = groups.managed.map(([name, group]) => deadLetterKeyOf(key, name, group))
  const named = delivery?.retention.deadLetter ?? ''
  if (named !== '') keys.push(expiredKeyOf(key, named))
  return [...new Set(keys.filter(dead => dead !== null))]
}

/**
 * Replaces the dead-letter keys of a restored or copied stream by companions of `key`, unless they are some. Nobody has
 * checked their slot, or the client's right to write to them.
 *
 * @returns false: one must be replaced, and `key` has no companions
 */
export function confineDeadLetters(key: string, { groups, delivery }: Stream): boolean {
  const prefix = companionOf(key, '')
  const isForeign = (named: string): boolean =>
    named !== '' && (prefix === null || !named.startsWith(prefix))
  for (const [, { management }] of groups.managed)
    if (management !== null && isForeign(management.settings.deadLetter)) {
      if (prefix === null) return false
      management.settings = { ...management.settings, deadLetter: '' }
    }
  if (delivery === null || !isForeign(delivery.retention.deadLetter)) return true
  const deadLetter = companionOf(key, 'dead')
  if (deadLetter !== null) delivery.retention = { ...delivery.retention, deadLetter }
  return deadLetter !== null
}
