// How a node joins a cluster that exists, from the options `node.join*`.

import { existsSync } from 'node:fs'
import type { Address } from '../base/roster.ts'
import { secretOf } from './secret.ts'
import type { ReadContext, Settings } from './settings.ts'
import { parseAddress } from './values.ts'

export type JoinConfig = {
  /** Peer addresses of members. Empty: the node waits for CLUSTER MEET. */
  readonly addresses: readonly Address[]
  /** Null: there is none. A node that has joined needs none. */
  readonly token: string | null
}

type TokenKey = 'node.join_token' | 'cluster.join_token'

const TOKEN = /^[\x21-\x7e]{16,256}$/

/** @returns null: `node.join` is not set */
export function joinConfigFrom(settings: Settings, reading: ReadContext): JoinConfig | null {
  const items = settings['node.join']
  if (items.length === 0) return null
  const addresses = items.filter(item => item !== 'wait').map(item => parseAddress(item) as Address)
  // The file with the token may be gone by then.
  const hasJoined = existsSync(`${settings['node.data_dir']}/identity`)
  return { addresses, token: hasJoined ? null : tokenFrom(settings, 'node.join_token', reading) }
}

/** @returns null: neither the option nor its file is set */
export function tokenFrom(settings: Settings, key: TokenKey, reading: ReadContext): string | null {
  const token = secretOf(settings[key], settings[`${key}_file`], { key, ...reading })?.text ?? null
  if (token !== null && !TOKEN.test(token))
    reading.findings.faults.push(`${key} needs 16 to 256 characters of ASCII, without spaces`)
  return token
}
