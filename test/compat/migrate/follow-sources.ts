// Real sources for `migrate follow`: one server, a pair under a Sentinel, or a cluster. And a writer that finds them.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { slotOfKey } from '../../../src/base/slot.ts'
import { LEADER_WORD, REPLICATION_OFFSET_FIELD } from '../../../src/broker/redis-words.ts'
import type { RespValue } from '../../../src/migrate/source/reply-parser.ts'
import { RespClient, type Word } from '../../../src/migrate/source/resp-client.ts'
import { type Primary, Source } from '../../../src/migrate/source/source.ts'
import { parseSourceUrl } from '../../../src/migrate/source/url.ts'
import { freePorts, reservedPorts } from '../../support/ports.ts'
import type { ServerProgram } from '../../support/redis-servers.ts'
import { until } from '../../support/until.ts'

export const PATIENCE_MS = 90_000
const SETTINGS = 'save ""\nrepl-diskless-sync-delay 0\nrepl-backlog-size 32mb\n'

export function eventually(holds: () => Promise<boolean> | boolean, what: string): Promise<void> {
  return until(async () => await Promise.resolve(holds()).catch(() => false), what, PATIENCE_MS, 25)
}

export class RealSource {
  url = ''
  source!: Source
  readonly #program: ServerProgram
  readonly #directory = mkdtempSync(join(tmpdir(), 'slotcast-source-'))
  readonly #kills = new Map<string, () => Promise<unknown>>()
  readonly #clients = new Map<string, RespClient>()
  #primaries: readonly Primary[] = []

  private constructor(program: ServerProgram) {
    this.#program = program
  }

  /** @param settings lines of a configuration file */
  static async standalone(program: ServerProgram, settings = ''): Promise<RealSource> {
    const real = new RealSource(program)
    return real.#at(`redis://${await real.#start(SETTINGS + settings)}`)
  }

  static async underSentinel(program: ServerProgram, downAfterMs = 1500): Promise<RealSource> {
    const real = new RealSource(program)
    const primary = (await real.#start(SETTINGS)).replace(':', ' ')
    const replica = await real.#start(`${SETTINGS}replicaof ${primary}`)
    await real.#linked(replica)
    const sentinel = await real.#start(
      `sentinel monitor jobs ${primary} 1\nsentinel down-after-milliseconds jobs ${downAfterMs}\nsentinel failover-timeout jobs 5000`,
      ['--sentinel'],
    )
    await real.#at(`redis+sentinel://${sentinel}/jobs`)
    await eventually(async () => (await real.primaries())[0]?.replicas.length === 1, 'a replica')
    return real
  }

  /** Three primaries. The first has a replica. */
  static async cluster(program: ServerProgram, settings = ''): Promise<RealSource> {
    const real = new RealSource(program)
    const buses = await reservedPorts(4)
    const nodes: string[] = []
    for (const bus of buses)
      nodes.push(
        await real.#start(
          `${SETTINGS}cluster-enabled yes\ncluster-port ${bus}\ncluster-config-file ${bus}.conf\ncluster-node-timeout 2000\n${settings}`,
        ),
      )
    const [first = '', second = '', , replica = ''] = nodes
    for (const [i, node] of nodes.entries()) {
      const slots = [i * 5462, Math.min(16_383, i * 5462 + 5461)]
      if (i < 3) await real.at(node, ['CLUSTER', 'ADDSLOTSRANGE', ...slots])
      if (i > 0) await real.at(node, ['CLUSTER', 'MEET', ...first.split(':'), buses[0] as number])
    }
    const id = `${await real.at(first, ['CLUSTER', 'MYID'])}`
    await eventually(
      async () => (await real.at(replica, ['CLUSTER', 'REPLICATE', id])) === 'OK',
      'met',
    )
    await real.#linked(replica)
    for (const node of nodes)
      await eventually(async () => {
        const lines = `${await real.at(node, ['CLUSTER', 'NODES'])}`
        const info = `${await real.at(node, ['CLUSTER', 'INFO'])}`
        return info.includes('cluster_state:ok') && lines.split(id).length === 3
      }, 'the cluster is up')
    return real.#at(`redis://${second}`)
  }

  /** Gives the primary a replica. */
  async addReplica(settings: string, primary = this.addressOf()): Promise<void> {
    await this.#linked(
      await this.#start(`${SETTINGS}replicaof ${primary.replace(':', ' ')}\n${settings}`),
    )
  }

  async primaries(): Promise<readonly Primary[]> {
    this.#primaries = (await this.source.discover()).primaries
    return this.#primaries
  }

  async at(address: string, words: readonly Word[]): Promise<RespValue> {
    return (await this.client(address)).send(words)
  }

  async client(address: string): Promise<RespClient> {
    if (this.#clients.get(address)?.isClosed !== false) {
      const client = await RespClient.open(address)
      if (this.#clients.get(address)?.isClosed === false) client.close()
      else this.#clients.set(address, client)
    }
    return this.#clients.get(address) as RespClient
  }

  /** The primary of `key`, as of the last call of `primaries`. */
  addressOf(key = ''): string {
    const slot = slotOfKey(key)
    const has = ({ slots }: Primary) =>
      slots?.some(([from, to]) => from <= slot && slot <= to) ?? true
    return this.#primaries.find(has)?.address ?? ''
  }

  /** Sends a command to the primary of its first word. */
  call(...words: readonly Word[]): Promise<RespValue> {
    return this.at(this.addressOf(`${words[1]}`), words)
  }

  /** The end of each primary's stream, by its id. */
  async offsets(): Promise<Record<string, number>> {
    const offsets: Record<string, number> = {}
    for (const { id, address } of await this.primaries()) {
      const info = await (await this.client(address)).info('replication')
      offsets[id] = Number(info.get(REPLICATION_OFFSET_FIELD))
    }
    return offsets
  }

  /** Kills the first primary, and waits until its replica has taken over. */
  async failOver(): Promise<void> {
    const { address: old = '', replicas: [replica = ''] = [] } = (await this.primaries())[0] ?? {}
    // The follower stops for a new primary without keys.
    await eventually(
      async () => `${await this.at(replica, ['DBSIZE'])}` !== '0',
      'the replica has keys',
    )
    await this.#kills.get(old)?.()
    await eventually(async () => {
      const address = (await this.primaries())[0]?.address ?? old
      const info = await (await this.client(address)).info('replication')
      return info.get('role') === LEADER_WORD
    }, 'the replica takes over')
  }

  /** Kills a single server, and starts it again with what it has saved. */
  async restart(): Promise<void> {
    const address = this.addressOf()
    await this.#kills.get(address)?.()
    await this.#spawn(Number(address.split(':')[1]), [])
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.values()) client.close()
    await Promise.all([...this.#kills.values()].map(kill => kill()))
    rmSync(this.#directory, { recursive: true, force: true })
  }

  async #at(url: string): Promise<this> {
    this.url = url
    this.source = new Source(parseSourceUrl(url))
    await this.primaries()
    return this
  }

  async #start(settings: string, flags: readonly string[] = []): Promise<string> {
    const [port] = await freePorts(1)
    const path = join(this.#directory, `${port}.settings`)
    const own = flags.length === 0 ? `dbfilename ${port}.rdb\n` : ''
    writeFileSync(path, `port ${port}\nbind 127.0.0.1\ndir ${this.#directory}\n${own}${settings}\n`)
    return this.#spawn(port as number, flags)
  }

  async #spawn(port: number, flags: readonly string[]): Promise<string> {
    const path = join(this.#directory, `${port}.settings`)
    const child = spawn(this.#program.path, [path, ...flags], {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    let log = ''
    child.stdout.on('data', text => {
      log = `${log}${text}`.slice(-1_000)
    })
    const exit = once(child, 'exit')
    const address = `127.0.0.1:${port}`
    this.#kills.set(address, () => {
      child.kill('SIGKILL')
      return exit
    })
    const answers = async () => (await this.at(address, ['PING'])) === 'PONG'
    await eventually(answers, 'the server starts').catch(error => {
      throw new Error(`${error.message}\n${log}`)
    })
    return address
  }

  #linked(replica: string): Promise<void> {
    return eventually(
      async () => `${await this.at(replica, ['INFO', 'replication'])}`.includes('_link_status:up'),
      'the replica has its copy',
    )
  }
}
