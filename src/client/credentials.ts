// How a client connects: with TLS or without, and as which user.

import { type ChannelCredentials, credentials } from '@grpc/grpc-js'
import { LoginCredentials } from '../net/login-credentials.ts'
import { UsageError } from './errors.ts'
import { type TlsOptions, tlsCredentials } from './tls.ts'

export type AccessOptions = {
  /** Connects with TLS. `true`: with the usual authorities of the web. Default: no TLS. */
  readonly tls?: TlsOptions | boolean
  /** The same as credentials of grpc-js, for what `tls` has no option for. */
  readonly credentials?: ChannelCredentials
  /** Default: `default`, if there is a password. */
  readonly username?: string
  /** A function is asked at each login, so its answer may change. Default: the client does not log in. */
  readonly password?: string | (() => string)
}

/** @returns null: neither TLS nor a login. @throws UsageError when the options do not fit together */
export function credentialsOf(options: AccessOptions): ChannelCredentials | null {
  const { tls = false, credentials: given, username, password } = options
  if (tls && given !== undefined) throw new UsageError('tls and credentials cannot be combined')
  const connection = given ?? (tls ? tlsCredentials(tls === true ? {} : tls) : null)
  if (password === undefined) {
    if (username !== undefined) throw new UsageError('username needs a password')
    return connection
  }
  if (username === '' || username?.includes(':') === true)
    throw new UsageError('username is empty or has a colon')
  return new LoginCredentials(
    connection ?? credentials.createInsecure(),
    username ?? 'default',
    password,
  )
}
