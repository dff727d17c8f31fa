// How `status`, `verify` and `cutover` talk to the follower: lines of JSON on a socket in the work directory.
//
// A request is `[method, ...arguments]`, and its reply `{ result }` or `{ error }`. Bytes are latin1 text.

import { chmodSync, rmSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { join, relative, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { OperationalError } from '../../base/errors.ts'
import type { Ms } from '../../base/types.ts'
import type { Changes } from './changed-keys.ts'
import type { Follower, FollowerStatus } from './follower.ts'
import type { Plan } from './plan.ts'

/** Of a Unix socket on macOS. Linux allows a few more. */
const PATH_BYTES_MAX = 103
const CATCH_UP_MS: Ms = 30_000

export type LinkStatus = FollowerStatus & { readonly plan: Plan }

export type LinkServer = {
  /** Whether any process is connected, as a `cutover` is throughout its pause. */
  isInUse(): boolean
  close(): void
}

type Request =
  | readonly ['status' | 'noteChanges' | 'end']
  | readonly ['catchUp', Readonly<Record<string, number>>, Ms]
  | readonly ['write', number, readonly (readonly string[])[]]

/** @throws OperationalError CONFIG */
export function socketPathOf(workDir: string): string {
  const absolute = resolve(join(workDir, 'control'))
  const path = [absolute, relative('.', absolute)].find(
    each => Buffer.byteLength(each) <= PATH_BYTES_MAX,
  )
  if (path !== undefined) return path
  throw new OperationalError('CONFIG', `--work-dir: the path ${workDir} is too long for a socket`)
}

async function answer(follower: Follower, plan: Plan, request: Request): Promise<unknown> {
  switch (request[0]) {
    case 'status':
      return { ...follower.status, plan }
    case 'noteChanges': {
      const { keys, isAll } = follower.changes.take()
      return { isAll, keys: keys.map(({ database, key }) => [database, key.latin1Slice()]) }
    }
    case 'catchUp':
      return follower.catchUp(request[1], request[2])
    case 'write':
      return follower.write(
        request[1],
        request[2].map(words => words.map(word => Buffer.from(word, 'latin1'))),
      )
    case 'end':
      return follower.end()
    default:
      throw new Error('the follower is of another version')
  }
}

/** Answers the requests of each connection in order. The caller has the directory's lock. */
export async function serveLink(
  workDir: string,
  follower: Follower,
  plan: Plan,
): Promise<LinkServer> {
  const path = socketPathOf(workDir)
  const sockets = new Set<Socket>()
  const converse = async (socket: Socket): Promise<void> => {
    for await (const line of createInterface({ input: socket })) {
      const reply = await Promise.resolve()
        .then(() => answer(follower, plan, JSON.parse(line)))
        .then(
          result => ({ result }),
          (error: Error) => ({ error: error.message }),
        )
      socket.write(`${JSON.stringify(reply)}\n`)
    }
  }
  const server = createServer(socket => {
    sockets.add(socket)
    socket.on('error', () => {}).on('close', () => sockets.delete(socket))
    converse(socket).catch(() => socket.destroy())
  })
  rmSync(path, { force: true })
  await new Promise<void>((done, fail) => {
    server.once('error', error => fail(new OperationalError('DISK', `${path}: ${error.message}`)))
    server.listen(path, done)
  })
  chmodSync(path, 0o600)
  const close = (): void => {
    server.close()
    // The reply to a request that has ended the follower is still to be written.
    setImmediate(() => {
      for (const socket of sockets) socket.destroySoon()
    })
  }
  return { isInUse: () => sockets.size > 0, close }
}

export class FollowerLink {
  readonly #socket: Socket
  readonly #pending: { resolve(result: unknown): void; reject(error: Error): void }[] = []

  /** @throws OperationalError CONFIG if no follower runs */
  static open(workDir: string): Promise<FollowerLink> {
    return new Promise((done, fail) => {
      const socket = connect(socketPathOf(workDir), () => done(new FollowerLink(socket)))
      socket.on('error', (error: NodeJS.ErrnoException) => {
        const isAbsent = error.code === 'ENOENT' || error.code === 'ECONNREFUSED'
        const text = `no \`slotcast migrate follow\` runs with --work-dir ${workDir}`
        fail(new OperationalError('CONFIG', isAbsent ? text : error.message, error))
      })
    })
  }

  private constructor(socket: Socket) {
    this.#socket = socket
    createInterface({ input: socket })
      .on('error', () => {})
      .on('line', line => {
        const { result, error } = JSON.parse(line)
        const pending = this.#pending.shift()
        if (error === undefined) pending?.resolve(result)
        else pending?.reject(new OperationalError('PEER', error))
      })
    socket.on('close', () => {
      for (const { reject } of this.#pending.splice(0)) reject(gone())
    })
  }

  status(): Promise<LinkStatus> {
    return this.#ask(['status'])
  }

  /** Returns the keys that have changed since the last call, and begins anew. A key is noted before it is committed. */
  async noteChanges(): Promise<Changes> {
    const { keys, isAll } = await this.#ask<{ keys: [number, string][]; isAll: boolean }>([
      'noteChanges',
    ])
    return {
      isAll,
      keys: keys.map(([database, key]) => ({ database, key: Buffer.from(key, 'latin1') })),
    }
  }

  /** See `Follower.catchUp`. */
  catchUp(offsets: Readonly<Record<string, number>>, timeoutMs: Ms = CATCH_UP_MS): Promise<void> {
    return this.#ask(['catchUp', offsets, timeoutMs])
  }

  /** See `Follower.write`. An error reply breaks the load. */
  write(database: number, commands: readonly (readonly (Buffer | string)[])[]): Promise<void> {
    const texts = commands.map(words => words.map(word => Buffer.from(word).latin1Slice()))
    return this.#ask(['write', database, texts])
  }

  /** See `Follower.end`. */
  end(): Promise<void> {
    return this.#ask(['end'])
  }

  close(): void {
    this.#socket.destroy()
  }

  #ask<R>(request: Request): Promise<R> {
    if (this.#socket.destroyed) return Promise.reject(gone())
    this.#socket.write(`${JSON.stringify(request)}\n`)
    return new Promise((resolve, reject) => this.#pending.push({ resolve, reject }))
  }
}

function gone(): OperationalError {
  return new OperationalError('PEER', '`slotcast migrate follow` has ended')
}
