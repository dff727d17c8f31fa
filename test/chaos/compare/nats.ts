// Three real NATS servers with one JetStream stream of three replicas, set up to lose as little as it can.

import { NatsConnection } from './nats-connection.ts'
import type { Launch, Servers } from './servers.ts'
import {
  ATTEMPT_MS,
  type Client,
  type Deployment,
  findProgram,
  type Roles,
  STREAM,
  type System,
} from './system.ts'

const REPLICAS = 3
const API_MS = 1_000
const READ_MS = 10_000
const READS_IN_FLIGHT = 200
const ADVICE = 'Install it (nats-server in Debian), or give its path with --nats-server.'

type StreamInfo = {
  readonly state: { readonly first_seq: number; readonly last_seq: number }
  readonly cluster: {
    readonly leader?: string
    readonly replicas?: readonly { readonly name: string; readonly current: boolean }[]
  }
}

export function nats(program: string): System {
  const { path, version, isAtLeast } = findProgram(program, ADVICE)
  const syncs = isAtLeast(2, 10)
  const sync = syncs ? 'sync_interval: always' : 'no sync_interval, which needs NATS 2.10'
  return {
    name: `NATS JetStream ${version}`,
    settings: `three servers; a stream of three replicas in files; ${sync}; Nats-Msg-Id`,
    serverCount: REPLICAS,
    async deploy(servers) {
      await servers.launch(server => launchOf(servers, server, path, syncs))
      const stream = new JetStream(servers)
      await servers.retry('the stream to be created', () => stream.create())
      return stream
    },
  }
}

function launchOf(servers: Servers, server: number, program: string, syncs: boolean): Launch {
  const others = servers.numbers.filter(other => other !== server)
  const config = {
    server_name: `s${server}`,
    listen: `127.0.0.1:${servers.port(server)}`,
    http: `127.0.0.1:${servers.port(server, 3)}`,
    jetstream: { store_dir: 'data', ...(syncs && { sync_interval: 'always' }) },
    cluster: {
      name: 'compare',
      listen: `127.0.0.1:${servers.port(server, 1)}`,
      advertise: `127.0.0.1:${servers.port(server, 2)}`,
      routes: others.map(other => `nats://127.0.0.1:${servers.port(other, 2)}`),
    },
  }
  return {
    program,
    args: ['--config', 'nats.conf'],
    files: { 'nats.conf': JSON.stringify(config, null, 2) },
    relays: [[servers.port(server, 2), servers.port(server, 1)]],
  }
}

const numberOf = (name: string): number => Number(name.slice(1))

class JetStream implements Deployment {
  readonly #servers: Servers

  constructor(servers: Servers) {
    this.#servers = servers
  }

  async create(): Promise<void> {
    const config = { name: STREAM, subjects: [STREAM], num_replicas: REPLICAS, storage: 'file' }
    await this.#using(1, connection =>
      connection.request(`$JS.API.STREAM.CREATE.${STREAM}`, JSON.stringify(config), API_MS),
    )
  }

  async connect(server: number): Promise<Client> {
    const connection = await NatsConnection.open(this.#servers.port(server))
    return {
      async append({ id }) {
        const header = `Nats-Msg-Id: ${id}`
        const { seq } = await connection.request<{ seq: number }>(STREAM, id, ATTEMPT_MS, header)
        // NATS 2.10 calls a retry a duplicate while the first attempt is uncommitted, and may then drop both.
        if (seq === 0) throw new Error('the first attempt is not committed')
      },
      close: () => connection.close(),
    }
  }

  async roles(): Promise<Roles> {
    for (const server of this.#servers.numbers) await this.#monitor(server, 'healthz')
    const { leader, replicas = [] } = (await this.#info(1)).cluster
    const current = replicas.filter(replica => replica.current).map(({ name }) => numberOf(name))
    if (!leader || current.length < REPLICAS - 1) throw new Error('a replica is not current')
    return { primary: numberOf(leader), replicas: current }
  }

  async primarySeenBy(server: number): Promise<number> {
    const { leader } = (await this.#info(server)).cluster
    if (!leader) throw new Error(`server ${server} knows no leader`)
    return numberOf(leader)
  }

  async lengthAt(server: number): Promise<number> {
    return (JSON.parse(await this.#monitor(server, 'jsz')) as { messages: number }).messages
  }

  async readAll(primary: number): Promise<string[]> {
    const { first_seq: first, last_seq: last } = (await this.#info(primary)).state
    return this.#using(primary, async connection => {
      const ids: string[] = []
      for (let from = Math.max(first, 1); from <= last; from += READS_IN_FLIGHT) {
        const length = Math.min(READS_IN_FLIGHT, last - from + 1)
        const reads = Array.from({ length }, (_, i) => read(connection, from + i))
        ids.push(...(await Promise.all(reads)).flat())
      }
      return ids
    })
  }

  #info(server: number): Promise<StreamInfo> {
    return this.#using(server, connection =>
      connection.request<StreamInfo>(`$JS.API.STREAM.INFO.${STREAM}`, '', API_MS),
    )
  }

  async #monitor(server: number, page: string): Promise<string> {
    const url = `http://127.0.0.1:${this.#servers.port(server, 3)}/${page}`
    const response = await fetch(url, { signal: AbortSignal.timeout(READ_MS) })
    const text = await response.text()
    if (!response.ok) throw new Error(`server ${server}: ${text}`)
    return text
  }

  async #using<T>(server: number, use: (connection: NatsConnection) => Promise<T>): Promise<T> {
    const connection = await NatsConnection.open(this.#servers.port(server))
    return use(connection).finally(() => connection.close())
  }
}

/** The message with the sequence number `seq`, or nothing if the stream has a gap there. */
async function read(connection: NatsConnection, seq: number): Promise<string[]> {
  try {
    const { message } = await connection.request<{ message: { data: string } }>(
      `$JS.API.STREAM.MSG.GET.${STREAM}`,
      JSON.stringify({ seq }),
      READ_MS,
    )
    return [Buffer.from(message.data, 'base64').toString()]
  } catch (error) {
    if ((error as Error).message === 'no message found') return []
    throw error
  }
}
