// A running Redis or Valkey: how to log in, and which primaries and replicas it has now.

import { OperationalError } from '../../base/errors.ts'
import { escapeHidden } from '../../base/readable.ts'
import {
  FOLLOWER_ROLE_WORD,
  LEADER_ADDRESS_WORD,
  LEADERS_WORD,
  REPLICA_LINE_FIELD,
} from '../../broker/redis-words.ts'
import { fieldsOf, itemsOf, ReplyError } from './reply-parser.ts'
import { RespClient, type SourceTls } from './resp-client.ts'
import type { SourceUrl } from './url.ts'

export type SourceAccess = {
  readonly tls?: SourceTls
  readonly username?: string
  readonly password?: string
}

export type Primary = {
  /** Stays the same through a failover: `primary`, or in a cluster the first slot, as `slot 5461`. */
  readonly id: string
  /** host:port. */
  readonly address: string
  /** Ranges in ascending order. Null: the source is no cluster. */
  readonly slots: readonly (readonly [first: number, last: number])[] | null
  /** host:port of the replicas that are up. */
  readonly replicas: readonly string[]
}

export type SourceMap = {
  readonly kind: 'standalone' | 'sentinel' | 'cluster'
  readonly primaries: readonly Primary[]
}

export class Source {
  readonly #url: SourceUrl
  readonly #access: SourceAccess
  /** The servers that can be asked for the map. Those of a cluster are added as they are seen. */
  readonly #seeds: Set<string>

  constructor(url: SourceUrl, access: SourceAccess = {}) {
    this.#url = url
    const { tls } = access
    const hosts = url.seeds.map(seed => seed.replace(/^\[|\]?:\d+$/g, ''))
    this.#access = {
      ...access,
      ...(tls && { tls: { ...tls, names: [...hosts, ...(tls.names ?? [])] } }),
    }
    this.#seeds = new Set(url.seeds)
  }

  /** A connection that has logged in. @throws OperationalError CONFIG for a refused login, else PEER */
  connect(address: string): Promise<RespClient> {
    return this.#open(address, false)
  }

  /** Runs `work` with a connection of its own. */
  async at<T>(address: string, work: (client: RespClient) => Promise<T>): Promise<T> {
    const client = await this.connect(address)
    return work(client).finally(() => client.close())
  }

  /** Asks the first server that answers. @throws OperationalError as `connect` */
  async discover(): Promise<SourceMap> {
    const { service } = this.#url
    let failure: unknown
    for (const seed of this.#seeds) {
      let client: RespClient | undefined
      try {
        client = await this.#open(seed, service !== null)
        return await (service === null ? this.#mapAt(client) : mapOfSentinel(client, service))
      } catch (error) {
        failure ??= asOperational(seed, error)
      } finally {
        client?.close()
      }
    }
    throw failure
  }

  async #open(address: string, isSentinel: boolean): Promise<RespClient> {
    const { tls, username, password } = this.#access
    const client = await RespClient.open(address, tls).catch((error: Error) => {
      if (!/self.signed|unable to (get|verify)/i.test(error.message)) throw error
      throw new OperationalError('CONFIG', `${error.message}; name its CA with --from-cacert`)
    })
    try {
      // Sentinels often have no password, though their servers have one.
      const isOpen = isSentinel && (await client.call('PING').catch(() => null)) !== null
      if (password !== undefined && !isOpen)
        await client.send(['AUTH', ...(username === undefined ? [] : [username]), password])
      else await client.call('PING')
      return client
    } catch (error) {
      client.close()
      if (error instanceof ReplyError || tls !== undefined) throw asOperational(address, error)
      const { message } = error as Error
      throw new OperationalError('PEER', `${message}; if it needs TLS, use rediss://`, error)
    }
  }

  async #mapAt(client: RespClient): Promise<SourceMap> {
    const info = await client.info('default')
    const { address } = client
    if ((info.get('redis_mode') ?? info.get('server_mode')) === 'sentinel')
      refuse(`${address} is a Sentinel: use redis+sentinel://${address}/NAME`)
    if (info.get('cluster_enabled') === '1') {
      const text = `${await client.call('CLUSTER', 'NODES')}`
      const primaries = parseClusterNodes(text, address, this.#access.tls !== undefined)
      if (primaries.length === 0) refuse(`${address} is in a cluster in which no node has slots`)
      for (const primary of primaries)
        for (const node of [primary.address, ...primary.replicas]) this.#seeds.add(node)
      return { kind: 'cluster', primaries }
    }
    if (info.get('role') === FOLLOWER_ROLE_WORD) {
      const primary = joined(`${info.get('master_host')}`, `${info.get('master_port')}`)
      refuse(`${address} is a replica: name its primary, ${primary}`)
    }
    const replicas = [...info].flatMap(([name, value]) => {
      const [, host, port] = /^ip=([^,]+),port=([1-9]\d*),/.exec(value) ?? []
      return name.startsWith(REPLICA_LINE_FIELD) && host && port ? [joined(host, port)] : []
    })
    return { kind: 'standalone', primaries: [{ id: 'primary', address, slots: null, replicas }] }
  }
}

async function mapOfSentinel(client: RespClient, service: string): Promise<SourceMap> {
  const reply = await client.call('SENTINEL', LEADER_ADDRESS_WORD, service)
  const [host, port] = itemsOf(reply)
  if (host === undefined) {
    const known = itemsOf(await client.call('SENTINEL', LEADERS_WORD))
    const names = known.map(each => fieldsOf(each).get('name')).join(', ') || 'none'
    refuse(`the Sentinel ${client.address} has no primary named ${service}; it has: ${names}`)
  }
  const replicas = itemsOf(await client.call('SENTINEL', 'REPLICAS', service))
    .map(fieldsOf)
    .filter(replica => !`${replica.get('flags')}`.includes('_down'))
    // `follow` itself is listed with port 0.
    .filter(replica => `${replica.get('port')}` !== '0')
    .map(replica => joined(`${replica.get('ip')}`, `${replica.get('port')}`))
  const address = joined(`${host}`, `${port}`)
  return { kind: 'sentinel', primaries: [{ id: 'primary', address, slots: null, replicas }] }
}

/**
 * The primaries with slots in a reply to CLUSTER NODES, which also Redis 6.2 has.
 *
 * @param asked the address of the node that has answered
 * @param prefersNames certificates are usually made for the host names that nodes announce
 */
export function parseClusterNodes(text: string, asked: string, prefersNames = false): Primary[] {
  const nodes = text
    .trim()
    .split('\n')
    .map(line => {
      const [id, place = '', flags = '', primary, , , , , ...ranges] = line.trim().split(' ')
      const [, ip = '', port = '', name] = /^(.*?):(\d+)(?:@\d+(?:,([^,]*))?.*)?$/.exec(place) ?? []
      // A node that has met no other does not know its own address.
      const address = ip === '' ? asked : joined((prefersNames && name) || ip, port)
      const isUp = !/\b(fail(?!\?)|noaddr|handshake)\b/.test(flags)
      const slots = ranges
        .filter(range => /^\d/.test(range))
        .map(range => range.split('-').map(Number))
        .map(([first = 0, last = first]) => [first, last] as const)
        .sort((a, b) => a[0] - b[0])
      return { id, address, primary, isUp, slots }
    })
  return nodes
    .filter(node => node.slots.length > 0)
    .sort((a, b) => (a.slots[0]?.[0] ?? 0) - (b.slots[0]?.[0] ?? 0))
    .map(({ id, address, slots }) => ({
      id: `slot ${slots[0]?.[0]}`,
      address,
      slots,
      replicas: nodes.filter(node => node.primary === id && node.isUp).map(node => node.address),
    }))
}

function joined(host: string, port: string): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Turns an error reply of the server at `address` into a message for the user. Other errors stay as they are. */
export function asOperational(address: string, error: unknown): unknown {
  if (!(error instanceof ReplyError)) return error
  const text = `${address}: ${escapeHidden(error.message)}`
  if (error.message.startsWith('NOAUTH'))
    return new OperationalError('CONFIG', `${text} (use --from-password-file)`, error)
  const isPassing = /^(LOADING|BUSY|CLUSTERDOWN|MASTERDOWN|TRYAGAIN)/.test(error.message)
  return new OperationalError(isPassing ? 'PEER' : 'CONFIG', text, error)
}

function refuse(text: string): never {
  throw new OperationalError('CONFIG', escapeHidden(text))
}
