// The client side of a cluster that speaks Redis' commands. Slotcast and Redis Cluster share it.

import { slotOf } from '../../../src/base/slot.ts'
import { askAt, Connection, entriesOf, listOf, type Plain, Refused } from '../connection.ts'
import type { Servers } from './servers.ts'
import {
  ATTEMPT_MS,
  type Client,
  type Deployment,
  Redirect,
  type Roles,
  STREAM,
  type Write,
} from './system.ts'

const SLOT = slotOf(Buffer.from(STREAM))

type Options = {
  /** Servers that hold the stream. */
  readonly copies: number
  readonly hasIdmp: boolean
  /** A write is acknowledged only once WAIT reports a replica that has it. */
  readonly waits: boolean
  /** Throws unless `server` serves. */
  check(server: number): Promise<void>
}

export class RespCluster implements Deployment {
  readonly #servers: Servers
  readonly #options: Options

  constructor(servers: Servers, options: Options) {
    this.#servers = servers
    this.#options = options
  }

  /** @throws an error reply */
  async ask(server: number, ...args: readonly (string | number)[]): Promise<Plain> {
    return this.#accepted(await askAt(this.#servers.port(server), args.map(String)))
  }

  async connect(server: number): Promise<Client> {
    const connection = await Connection.open(this.#servers.port(server))
    return { append: write => this.#append(connection, write), close: () => connection.close() }
  }

  async roles(): Promise<Roles> {
    const views: number[][] = []
    for (const server of this.#servers.numbers) {
      await this.#options.check(server)
      views.push(await this.#holdersSeenBy(server))
    }
    const [primary = 0, ...replicas] = views[0] ?? []
    if (views.some(view => view[0] !== primary || view.length !== this.#options.copies))
      throw new Error(`the servers see the stream on ${views.join(' | ')}`)
    return { primary, replicas }
  }

  async primarySeenBy(server: number): Promise<number> {
    const [primary] = await this.#holdersSeenBy(server)
    if (primary === undefined) throw new Error(`server ${server} knows no primary`)
    return primary
  }

  lengthAt(server: number): Promise<number> {
    return this.#using(server, async connection => {
      await connection.ask(['READONLY'])
      return Number(this.#accepted(await connection.ask(['XLEN', STREAM])))
    })
  }

  readAll(primary: number): Promise<string[]> {
    return this.#using(primary, async connection => {
      const entries = this.#accepted(await connection.ask(['XRANGE', STREAM, '-', '+']))
      return entriesOf(entries).map(({ value }) => value)
    })
  }

  async #append(connection: Connection, { writer, id }: Write): Promise<void> {
    const { hasIdmp, waits } = this.#options
    const end = performance.now() + ATTEMPT_MS
    const ask = async (...args: readonly (string | number)[]): Promise<Plain> =>
      this.#accepted(await connection.ask(args, Math.max(1, end - performance.now())))
    await ask('XADD', STREAM, ...(hasIdmp ? ['IDMP', writer, id] : []), '*', 'write', id)
    if (waits && (await ask('WAIT', 1, ATTEMPT_MS)) === 0)
      throw new Error('no replica has the write')
  }

  /** The primary first. */
  async #holdersSeenBy(server: number): Promise<number[]> {
    const ranges = listOf(await this.ask(server, 'CLUSTER', 'SLOTS')).map(listOf)
    const range = ranges.find(([first, last]) => Number(first) <= SLOT && SLOT <= Number(last))
    const ports = (range ?? []).slice(2).map(node => Number(listOf(node)[1]))
    const listed = ports.filter(port => port > 0).map(port => this.#servers.serverAt(port))
    const { numbers } = this.#servers
    // Slotcast lists no followers here, and each of its nodes has a copy.
    const isEverywhere = listed.length > 0 && numbers.length === this.#options.copies
    return isEverywhere ? [...new Set([...listed, ...numbers])] : listed
  }

  async #using<T>(server: number, use: (connection: Connection) => Promise<T>): Promise<T> {
    const connection = await Connection.open(this.#servers.port(server))
    return use(connection).finally(() => connection.close())
  }

  #accepted(reply: Plain): Plain {
    if (!(reply instanceof Refused)) return reply
    if (reply.word !== 'MOVED') throw new Error(reply.text)
    throw new Redirect(this.#servers.serverAt(Number(reply.text.split(':').at(-1))))
  }
}
