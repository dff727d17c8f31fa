// Credentials with which each call logs in, in the header `authorization`, over the connection of other credentials.
//
// grpc-js itself sends passwords over TLS only. Clusters without TLS have passwords too, as with Redis.

import type { ChannelCredentials } from '@grpc/grpc-js'
import { MetadataCredentials } from './metadata-credentials.ts'

export class LoginCredentials extends MetadataCredentials {
  /**
   * @param username empty: the password is a token
   * @param password a function is asked at each call
   */
  constructor(inner: ChannelCredentials, username: string, password: string | (() => string)) {
    const header = (secret: string): string =>
      username === ''
        ? `Bearer ${secret}`
        : `Basic ${Buffer.from(`${username}:${secret}`).toString('base64')}`
    const fixed = typeof password === 'string' ? header(password) : null
    super(inner, 'authorization', () => fixed ?? header((password as () => string)()))
  }
}
