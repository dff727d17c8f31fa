// What the comparison needs from a system: a cluster with one replicated stream, and a client that appends to it.

import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import type { Servers } from './servers.ts'

export const STREAM = 'orders'
/** How long every client waits for an acknowledgement. */
export const ATTEMPT_MS = 500

export type System = {
  /** With its version. */
  readonly name: string
  /** What matters for safety, as it is set for this version. */
  readonly settings: string
  readonly serverCount: number
  deploy(servers: Servers): Promise<Deployment>
}

/** The servers that hold the stream. */
export type Roles = { readonly primary: number; readonly replicas: readonly number[] }

/** Each method makes one attempt, and throws if that fails. */
export type Deployment = {
  connect(server: number): Promise<Client>
  /** Throws unless all servers serve and agree. */
  roles(): Promise<Roles>
  primarySeenBy(server: number): Promise<number>
  /** The entries in the server's own copy of the stream. */
  lengthAt(server: number): Promise<number>
  /** The ID of the write in each entry. */
  readAll(primary: number): Promise<string[]>
}

export type Write = { readonly writer: string; readonly id: string }

export type Client = {
  /** Resolves when the write is acknowledged. Rejects within `ATTEMPT_MS` if a server does not answer. */
  append(write: Write): Promise<void>
  close(): void
}

/** The write belongs to another server. */
export class Redirect extends Error {
  readonly server: number

  constructor(server: number) {
    super(`redirected to server ${server}`)
    this.server = server
  }
}

/** A server program that is missing or cannot be used. */
export class Unusable extends Error {}

export type Program = {
  readonly path: string
  readonly version: string
  isAtLeast(major: number, minor: number): boolean
}

/** @param name a path, or a name on the PATH @throws Unusable, with `advice` */
export function findProgram(name: string, advice: string): Program {
  // Debian installs nats-server in /usr/sbin, which only root has on its PATH.
  for (const path of name.includes('/') ? [resolve(name)] : [name, `/usr/sbin/${name}`]) {
    const { error, stdout } = spawnSync(path, ['--version'], { encoding: 'utf8', timeout: 10_000 })
    if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') continue
    const version = /\bv=?(\d+\.\d+\.\d+)/.exec(stdout ?? '')?.[1]
    if (version === undefined) {
      const cause = error?.message ?? '--version prints no server version'
      throw new Unusable(`${name} cannot be used: ${cause}. ${advice}`)
    }
    const [ownMajor = 0, ownMinor = 0] = version.split('.').map(Number)
    return {
      path,
      version,
      isAtLeast: (major, minor) => ownMajor > major || (ownMajor === major && ownMinor >= minor),
    }
  }
  throw new Unusable(`${name} was not found. ${advice}`)
}
