// Keys that belong to a stream, and lie in its slot.

import type { Word } from '../session/call.ts'

const HASH_TAG = /^[^{]*\{[^}]+\}/

/** `{key}:suffix`, or `key:suffix` if the key has a hash tag. */
export function companionKeyOf(key: Word, suffix: string): Buffer {
  const text = Buffer.from(typeof key === 'object' ? key : String(key)).toString('latin1')
  const base = Buffer.from(HASH_TAG.test(text) ? text : `{${text}}`, 'latin1')
  return Buffer.concat([base, Buffer.from(`:${suffix}`)])
}

/** false: a `}` in the key would end the hash tag of its companions too early. */
export function hasCompanions(key: string): boolean {
  return HASH_TAG.test(key) || !key.includes('}')
}
