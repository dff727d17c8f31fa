// How `ctl` and `bench` connect: with TLS or without, and as which user. Passwords come from the environment or a file,
// because anybody on the machine can see the arguments of a process.

import { readFileSync } from 'node:fs'
import { type Command, Option } from 'commander'
import { OperationalError } from '../base/errors.ts'
import type { TlsOptions } from '../client/tls.ts'
import { addTlsFlags, type TlsFlags, tlsOf } from './tls-flags.ts'

export type AccessFlags = TlsFlags & {
  readonly user?: string
  readonly passwordFile?: string | undefined
}

/** As in the options of a client. Without `tls` there is no TLS, and without a password no login. */
export type Access = {
  readonly tls?: TlsOptions
  readonly username?: string
  readonly password?: string
  /** Absent: 0. */
  readonly database?: number
}

export function addAccessFlags(command: Command): Command {
  return addTlsFlags(command)
    .addOption(
      new Option('--user <name>', 'log in as this user; the password is in SLOTCAST_PASSWORD').env(
        'SLOTCAST_USER',
      ),
    )
    .addOption(
      new Option(
        '--password-file <path>',
        'a file with the password (env: SLOTCAST_PASSWORD_FILE, unless SLOTCAST_PASSWORD is set)',
      ),
    )
}

/** @throws OperationalError CONFIG when a file cannot be read, or a user has no password */
export function accessOf(flags: AccessFlags): Access {
  const { user, passwordFile } = flags
  const tls = tlsOf(flags)
  const connection = tls === null ? {} : { tls }
  const { SLOTCAST_PASSWORD: given, SLOTCAST_PASSWORD_FILE: file } = process.env
  // In a container the file may be older than the password.
  const path = passwordFile ?? (given ? undefined : file)
  const password = path ? read(path) : given
  if (password !== undefined && password !== '')
    return { ...connection, username: user ?? 'default', password }
  if (user === undefined) return connection
  throw new OperationalError(
    'CONFIG',
    `--user ${user} needs a password: SLOTCAST_PASSWORD or --password-file`,
  )
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8').replace(/\r?\n$/, '')
  } catch (error) {
    throw new OperationalError('CONFIG', `--password-file: ${(error as Error).message}`, error)
  }
}
