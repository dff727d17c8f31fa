// The lock of nodes that have no certificates: both ends prove that they know a secret of the cluster.
//
// TLS does it with a pre-shared key (RFC 4279). The cipher also exchanges fresh keys (ECDHE), so a secret that gets
// known later does not open what was recorded before. It has no certificate that strangers could read. TLS 1.3 has the
// same, but there a server may answer with any certificate instead.

import { constants, scryptSync } from 'node:crypto'
import {
  type ConnectionOptions,
  connect,
  createServer,
  type Server,
  type TLSSocket,
} from 'node:tls'
import { encodingOf } from '../base/text-encoding.ts'
import { ALPN, type PeerAuth } from './lock.ts'

const TLS = {
  ...ALPN,
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  ecdhCurve: 'X25519',
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.2',
  // Otherwise a client could resume its session after the secret was changed.
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const

const SECRET_LENGTH_MIN = 32
/** 32 random hex digits have fewer different ones in one of a million cases. */
const DIFFERENT_MIN = 8
const KEY_BYTES = 32
const NAME_BYTES = 8
/** Makes each guess at a poor secret cost some 10 ms. */
const SCRYPT = { N: 4096, r: 8, p: 1 } as const
const SALT = 'slotcast peers'

/** A secret as TLS uses it. */
export type PeerKey = {
  readonly bytes: Buffer
  /** Tells others which secret is meant. It is sent unencrypted. */
  readonly name: string
  /** The same secret, read in another way. It is tried at a peer that refuses this one. */
  readonly twin?: PeerKey
}

/**
 * Reads secrets that are separated by white space.
 *
 * @throws Error when there is none, or one that can be guessed
 */
export function keysIn(text: string): readonly PeerKey[] {
  const secrets = text.split(/\s+/).filter(secret => secret !== '')
  if (secrets.length === 0) throw new Error('has no secret')
  if (secrets.some(({ length }) => length < SECRET_LENGTH_MIN))
    throw new Error(`has a secret with fewer than ${SECRET_LENGTH_MIN} characters`)
  if (secrets.some(secret => new Set(secret).size < DIFFERENT_MIN))
    throw new Error('has a secret that can be guessed: make one with `openssl rand -hex 32`')
  return secrets.map(secret => {
    const derived = scryptSync(secret, SALT, KEY_BYTES + NAME_BYTES, SCRYPT)
    return {
      bytes: derived.subarray(0, KEY_BYTES),
      name: derived.toString('hex', KEY_BYTES),
    }
  })
}

/**
 * The same for a file. Nodes of an earlier build take its bytes as UTF-8 whatever the encoding, so the keys of both
 * readings are accepted.
 */
export function keysInFile(text: string, bytes: Buffer): readonly PeerKey[] {
  const [literal, ...others] = encodingOf(bytes) === 'UTF-8' ? [] : usableKeysIn(bytes.toString())
  if (literal === undefined) return keysIn(text)
  const decoded = usableKeysIn(text)
  const [twin] = decoded
  return [{ ...literal, ...(twin && { twin }) }, ...others, ...decoded]
}

function usableKeysIn(text: string): readonly PeerKey[] {
  try {
    return keysIn(text)
  } catch {
    return []
  }
}

/** Where the secrets are: the first one is used, all are accepted. */
export interface PeerKeys {
  readonly current: readonly PeerKey[]
  onChange(listener: () => void): void
}

export class SecretLock implements PeerAuth {
  readonly isOptional: boolean
  readonly #keys: PeerKeys
  /** Names of the keys with which connections were made. */
  readonly #used = new WeakMap<TLSSocket, string>()
  /** Addresses at which the twin of the first key is used. */
  readonly #twinAt = new Set<string>()

  constructor(keys: PeerKeys, isOptional: boolean) {
    this.#keys = keys
    this.isOptional = isOptional
  }

  connect(options: ConnectionOptions): TLSSocket {
    const [first] = this.#keys.current as [PeerKey]
    const address = `${options.host}:${options.port}`
    const key = (this.#twinAt.has(address) && first.twin) || first
    const socket = connect({
      ...options,
      ...TLS,
      pskCallback: () => ({ psk: key.bytes, identity: key.name }),
      // There is no certificate.
      checkServerIdentity: () => undefined,
    })
    this.#used.set(socket, key.name)
    if (first.twin !== undefined) {
      const tryOther = (): unknown =>
        key === first ? this.#twinAt.add(address) : this.#twinAt.delete(address)
      // An error between these two events is a failed handshake.
      socket.once('connect', () => socket.once('error', tryOther))
      socket.once('secureConnect', () => socket.off('error', tryOther))
    }
    return socket
  }

  serve(): Server {
    return createServer({
      ...TLS,
      pskCallback: (socket, name) => {
        this.#used.set(socket, name)
        return this.#keyOf(name)?.bytes ?? null
      },
    })
  }

  objection(socket: TLSSocket): string | null {
    return this.#keyOf(this.#used.get(socket)) === undefined
      ? 'its secret is not accepted any more'
      : null
  }

  onChange(listener: () => void): void {
    this.#keys.onChange(listener)
  }

  #keyOf(name: string | undefined): PeerKey | undefined {
    return this.#keys.current.find(key => key.name === name)
  }
}
