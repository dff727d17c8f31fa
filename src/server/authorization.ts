// The header `authorization` of HTTP and gRPC: a name and a password (RFC 7617), or a token (RFC 6750).

import type { Credentials } from '../broker/acl/logins.ts'

const BASIC = 'basic'
const BEARER = 'bearer'
const COLON = 0x3a
/** Accepted for nobody. */
const NOTHING: Credentials = { token: new Uint8Array(0) }

/** @returns null: the client shows nothing. A header that cannot be read counts as a wrong login */
export function credentialsOf(header: string | undefined): Credentials | null {
  if (header === undefined) return null
  const [scheme = '', value = ''] = header.trim().split(/ +/, 2)
  if (scheme.toLowerCase() === BEARER) return { token: Buffer.from(value, 'latin1') }
  if (scheme.toLowerCase() !== BASIC) return NOTHING
  const bytes = Buffer.from(value, 'base64')
  const colon = bytes.indexOf(COLON)
  if (colon < 0) return NOTHING
  return { name: bytes.latin1Slice(0, colon), password: bytes.subarray(colon + 1) }
}
