// The RESP port of a node that waits for CLUSTER MEET (`node.join: wait`).
//
// It has no data and no users yet. It answers what `redis-cli --cluster add-node` asks, as an empty cluster of one.

import { createServer, type Server, type Socket } from 'node:net'
import { OperationalError } from '../../base/errors.ts'
import { isLoopback } from '../../base/loopback.ts'
import { type Address, isDialable } from '../../base/roster.ts'
import { LEADER_WORD } from '../../broker/redis-words.ts'
import { Acceptor } from '../../tls/acceptor.ts'
import type { ClientTls } from '../../tls/client-tls.ts'
import { COMMAND, Decoder, MORE } from './decoder.ts'

export type MeetServerOptions = {
  readonly listen: Address
  readonly advertise: Address
  readonly peerPort: number
  readonly tls: ClientTls | null
  /** Null: no password is set. Then only clients on this machine are served, unless `isOpen`. */
  readonly isPassword: ((password: string) => boolean) | null
  readonly isOpen: boolean
  /** Joins at a peer address. @param done gets null, or why the node has not joined */
  readonly meet: (address: Address, done: (refusal: string | null) => void) => void
}

/** `add-node` sends all libraries of functions. This is their limit in topology/library-table.ts. */
const LIBRARIES_BYTES_MAX = 8 * 1024 * 1024
const CONNECTIONS_MAX = 32
/** All that one client may send, and `LIBRARIES_BYTES_MAX` more once it has logged in. */
const RECEIVED_BYTES_MAX = 64 * 1024
const UNREAD_BYTES_MAX = 64 * 1024
const IDLE_MS = 60_000
/** As for wrong logins at a node that runs. */
const WRONG_LOGIN_MS = 500
const WAITING = '-CLUSTERDOWN this node is not in a cluster: it waits for CLUSTER MEET\r\n'

export class MeetServer {
  readonly #options: MeetServerOptions
  readonly #server: Server
  readonly #acceptor: Acceptor | null
  readonly #sockets = new Set<Socket>()
  readonly #loggedIn = new WeakSet<Socket>()
  /** The client whose MEET is under way. */
  #meeting: Socket | null = null

  constructor(options: MeetServerOptions) {
    this.#options = options
    const serve = (socket: Socket): void => this.#serve(socket)
    const refusal = '-ERR TLS is required, as with redis-cli --tls\r\n'
    const acceptor =
      options.tls &&
      new Acceptor(options.tls, { protocols: [], secured: serve, plain: serve, refusal })
    this.#acceptor = acceptor
    this.#server = createServer(socket => (acceptor ? acceptor.accept(socket) : serve(socket)))
    this.#server.maxConnections = CONNECTIONS_MAX
  }

  listen(failed: (error: OperationalError) => void): void {
    this.#server.on('error', error => failed(new OperationalError('PORT', error.message, error)))
    this.#server.listen(this.#options.listen)
  }

  /** Frees the port. The client of the MEET under way still gets its reply. */
  close(): void {
    this.#server.close()
    this.#acceptor?.close()
    for (const socket of this.#sockets) if (socket !== this.#meeting) socket.destroy()
  }

  #serve(socket: Socket): void {
    const { isPassword, isOpen } = this.#options
    const decoder = new Decoder({ take: () => true }, () => !this.#loggedIn.has(socket))
    if (isPassword === null && (isOpen || isLoopback(socket.remoteAddress ?? '')))
      this.#loggedIn.add(socket)
    this.#sockets.add(socket)
    socket.on('close', () => this.#sockets.delete(socket))
    socket.on('error', () => {})
    socket.setTimeout(IDLE_MS, () => socket.destroy())
    socket.on('data', (chunk: Buffer) => {
      decoder.feed(chunk)
      let found = decoder.next()
      for (; found === COMMAND; found = decoder.next()) {
        const { argv } = decoder
        const reply = this.#reply(
          socket,
          Array.from({ length: argv.count }, (_, i) => argv.bytes(i).toString()),
        )
        if (reply === null) {
          socket.removeAllListeners('data')
          return
        }
        socket.write(reply)
        if (socket.writableLength > UNREAD_BYTES_MAX) break
      }
      const bytesMax = RECEIVED_BYTES_MAX + (this.#loggedIn.has(socket) ? LIBRARIES_BYTES_MAX : 0)
      if (found !== MORE || socket.bytesRead > bytesMax) socket.destroy()
    })
    socket.resume()
  }

  /** Null: the reply comes later, and ends the connection. */
  #reply(socket: Socket, args: readonly string[]): string | null {
    const { advertise, peerPort } = this.#options
    const [name, second] = args.map(word => word.toUpperCase())
    if (name === 'AUTH') return this.#logIn(socket, args.at(-1) ?? '')
    if (!this.#loggedIn.has(socket))
      return '-NOAUTH this node needs its node.security.password until it has joined\r\n'
    if (name === 'PING') return '+PONG\r\n'
    if (name === 'INFO') return bulk('# Cluster\r\ncluster_enabled:1\r\n\r\n# Keyspace\r\n')
    // redis-cli copies the cluster's libraries, which the node gets with the meta shard anyway.
    if (name === 'FUNCTION' && second === 'LIST') return '*0\r\n'
    if (name === 'FUNCTION' && second === 'RESTORE') return '+OK\r\n'
    if (name !== 'CLUSTER') return WAITING
    if (second === 'INFO') return bulk('cluster_state:fail\r\ncluster_known_nodes:1\r\n')
    if (second === 'MEET') return this.#meet(socket, args.slice(2))
    if (second !== 'NODES') return WAITING
    const address = `${advertise.host}:${advertise.port}@${peerPort}`
    return bulk(`${'0'.repeat(40)} ${address} myself,${LEADER_WORD} - 0 0 0 connected\n`)
  }

  #logIn(socket: Socket, password: string): string | null {
    const { isPassword } = this.#options
    if (isPassword?.(password) === false) {
      // A client that hangs up keeps its place among the connections until then.
      socket.pause()
      const reply = '-WRONGPASS invalid username-password pair or user is disabled.\r\n'
      setTimeout(() => socket.end(reply, () => socket.destroy()), WRONG_LOGIN_MS)
      return null
    }
    if (isPassword !== null) this.#loggedIn.add(socket)
    return '+OK\r\n'
  }

  /** Without a third word, the member's ports are taken to be as far apart as those of this node. */
  #meet(socket: Socket, [host = '', port, busPort]: readonly string[]): string | null {
    const { advertise, peerPort, meet } = this.#options
    const address = { host, port: Number(busPort ?? Number(port) + peerPort - advertise.port) }
    if (!Number.isInteger(address.port) || !isDialable(address))
      return '-ERR Invalid node address specified\r\n'
    if (this.#meeting !== null) return '-TRYAGAIN another CLUSTER MEET is under way\r\n'
    this.#meeting = socket
    meet(address, refusal => {
      this.#meeting = null
      socket.end(refusal === null ? '+OK\r\n' : `-ERR ${refusal.replace(/\s/g, ' ')}\r\n`)
    })
    return null
  }
}

function bulk(text: string): string {
  return `$${Buffer.byteLength(text)}\r\n${text}\r\n`
}
