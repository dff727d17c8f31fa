// The flags for TLS of commands that connect to nodes. They have the names of those of redis-cli.

import { readFileSync } from 'node:fs'
import { type Command, Option } from 'commander'
import { OperationalError } from '../base/errors.ts'
import { decodePem } from '../base/text-encoding.ts'
import type { TlsOptions } from '../client/tls.ts'
import { pathOfFlag } from '../config/command-line.ts'

export type TlsFlags = {
  readonly tls?: boolean
  readonly cacert?: string
  readonly cert?: string
  readonly key?: string
}

export function addTlsFlags(command: Command): Command {
  const file = (flag: string, text: string, variable: string): Option =>
    new Option(`${flag} <file>`, text).env(variable)
  return command
    .option('--tls', 'connect with TLS; implied by the next three options')
    .addOption(file('--cacert', 'CA certificates that sign the nodes (PEM)', 'SLOTCAST_CACERT'))
    .addOption(file('--cert', 'client certificate (PEM)', 'SLOTCAST_CERT'))
    .addOption(file('--key', 'private key of that certificate (PEM)', 'SLOTCAST_KEY'))
}

/**
 * @param prefix of the flags' names, for messages
 * @returns null: connect without TLS
 * @throws OperationalError CONFIG when a file cannot be read
 */
export function tlsOf({ tls, cacert, cert, key }: TlsFlags, prefix = '--'): TlsOptions | null {
  if (!tls && cacert === undefined && cert === undefined && key === undefined) return null
  // Node.js warns of the way in which grpc-js connects to an IP address.
  process.noDeprecation = true
  return {
    ...(cacert === undefined ? {} : { ca: read(`${prefix}cacert`, cacert) }),
    ...(cert === undefined ? {} : { cert: read(`${prefix}cert`, cert) }),
    ...(key === undefined ? {} : { key: read(`${prefix}key`, key) }),
  }
}

function read(flag: string, written: string): Buffer {
  const path = pathOfFlag(flag, written)
  try {
    return decodePem(readFileSync(path))
  } catch (error) {
    throw new OperationalError('CONFIG', `${flag}: ${(error as Error).message}`, error)
  }
}
