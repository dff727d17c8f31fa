// A running server as a target, over plain sockets; and a redis-server of one's own.

import { type ChildProcess, spawn } from 'node:child_process'
import { connect as openSocket, type Socket } from 'node:net'
import { freePort } from '../../support/ports.ts'
import { REDIS_7, type ServerProgram } from '../../support/redis-servers.ts'
import type { Target } from './target.ts'
import { type Protocol, type Wire, WireReader } from './wire.ts'

/** How long a reply that is owed may take. */
const REPLY_MS_MAX = 5_000
/** How long a command that may wait gets to arrive before the next is sent elsewhere. */
const ARRIVAL_MS = 25
/** A connection that no transcript uses. */
const WITNESS = -1
const START_MS_MAX = 10_000

function sleep(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}

class Connection {
  readonly #socket: Socket
  readonly #reader = new WireReader()
  readonly #replies: Wire[] = []
  #wanted: ((wire: Wire) => void) | null = null

  constructor(socket: Socket) {
    this.#socket = socket
    socket.on('data', bytes => {
      this.#reader.push(bytes)
      for (let wire = this.#reader.next(); wire !== null; wire = this.#reader.next())
        this.#replies.push(wire)
      this.#serve()
    })
  }

  #serve(): void {
    if (this.#wanted === null) return
    const reply = this.#replies.shift()
    if (reply === undefined) return
    const wanted = this.#wanted
    this.#wanted = null
    wanted(reply)
  }

  write(args: readonly string[]): void {
    let text = `*${args.length}\r\n`
    for (const word of args) text += `$${word.length}\r\n${word}\r\n`
    this.#socket.write(Buffer.from(text, 'latin1'))
  }

  read(): Promise<Wire> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error('no reply came')), REPLY_MS_MAX)
      this.#wanted = wire => {
        clearTimeout(timer)
        resolve(wire)
      }
      this.#serve()
    })
  }

  close(): void {
    this.#socket.destroy()
  }
}

export class ServerTarget implements Target {
  readonly #host: string
  readonly #port: number
  readonly #protocol: Protocol
  readonly #connections = new Map<number, Promise<Connection>>()

  constructor(host: string, port: number, protocol: Protocol) {
    this.#host = host
    this.#port = port
    this.#protocol = protocol
  }

  async #open(): Promise<Connection> {
    const socket = openSocket(this.#port, this.#host)
    socket.setNoDelay(true)
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve)
      socket.once('error', reject)
    })
    const connection = new Connection(socket)
    if (this.#protocol === 3) {
      connection.write(['HELLO', '3'])
      await connection.read()
    }
    return connection
  }

  #connection(number: number): Promise<Connection> {
    let connection = this.#connections.get(number)
    if (connection === undefined) {
      connection = this.#open()
      this.#connections.set(number, connection)
    }
    return connection
  }

  async send(connection: number, args: readonly string[]): Promise<void> {
    const peer = await this.#connection(connection)
    peer.write(args)
    if (connection === 0) return
    await sleep(ARRIVAL_MS)
    // A server that had no CPU meanwhile needs one turn to accept the connection, and one to read it.
    for (let turn = 0; turn < 2; turn += 1) await this.askOn(WITNESS, ['PING'])
  }

  /** As `send`, without time for it to arrive. */
  async sendAtOnce(connection: number, args: readonly string[]): Promise<void> {
    const peer = await this.#connection(connection)
    peer.write(args)
  }

  async receive(connection: number): Promise<Wire> {
    return (await this.#connection(connection)).read()
  }

  async ask(args: readonly string[]): Promise<Wire> {
    await this.send(0, args)
    return this.receive(0)
  }

  /** Asks on a connection of several, something that does not wait. */
  async askOn(connection: number, args: readonly string[]): Promise<Wire> {
    const peer = await this.#connection(connection)
    peer.write(args)
    return peer.read()
  }

  /** Sends many commands at once. */
  async askAll(commands: readonly (readonly string[])[]): Promise<Wire[]> {
    const peer = await this.#connection(0)
    for (const args of commands) peer.write(args)
    const replies: Wire[] = []
    while (replies.length < commands.length) replies.push(await peer.read())
    return replies
  }

  pause(ms: number): Promise<void> {
    return sleep(ms)
  }

  async close(): Promise<void> {
    for (const connection of this.#connections.values()) (await connection).close()
    this.#connections.clear()
  }
}

/** A redis-server that keeps nothing on disk. */
export class RedisServer {
  readonly port: number
  readonly #process: ChildProcess

  constructor(port: number, process: ChildProcess) {
    this.port = port
    this.#process = process
  }

  /** Why there is none, or false: what node:test takes for `skip`. */
  static get missing(): string | false {
    return REDIS_7.missing
  }

  static async start(
    more: readonly string[] = [],
    program: ServerProgram = REDIS_7,
  ): Promise<RedisServer> {
    const port = await freePort()
    const options = [
      '--port',
      String(port),
      '--bind',
      '127.0.0.1',
      '--save',
      '',
      '--appendonly',
      'no',
      // A script that makes a value grow without end must not take the machine with it.
      '--maxmemory',
      '1gb',
      ...more,
    ]
    const child = spawn(program.path, options, { stdio: 'ignore' })
    const deadline = Date.now() + START_MS_MAX
    for (;;) {
      const target = new ServerTarget('127.0.0.1', port, 2)
      try {
        await target.ask(['PING'])
        await target.close()
        return new RedisServer(port, child)
      } catch (error) {
        if (Date.now() > deadline || child.exitCode !== null) {
          child.kill('SIGKILL')
          throw error
        }
        await sleep(20)
      }
    }
  }

  stop(): Promise<void> {
    return new Promise(resolve => {
      this.#process.once('exit', () => resolve())
      this.#process.kill('SIGKILL')
    })
  }
}
