// The control of a campaign: a real Redis with two replicas and three Sentinels.
//
// Each server syncs every write to its disk, and the Sentinels replace a primary after one second. Faults hit only
// the servers. Each server is behind a relay, which knows replicas and Sentinels by their source address.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { askAt, listOf } from '../../../chaos/connection.ts'
import { freePortBase } from '../../../support/ports.ts'
import { until } from '../../../support/until.ts'
import { type Deploy, type Deployment, SERVERS } from './deployment.ts'

const MASTER = 'mymaster'
/** The address from which replicas and Sentinels connect. Linux has it without setup. */
const INSIDE = '127.0.0.2'
const LEADER_MS_MAX = 120_000

/** @param settings further lines for the configuration of each server */
export function deployRedis(...settings: readonly string[]): Deploy {
  return async scenario => {
    const redis = new RedisSentinels(await freePortBase(SERVERS.length))
    try {
      await redis.open(settings)
      await scenario(redis)
    } finally {
      await redis.close()
    }
  }
}

class RedisSentinels implements Deployment {
  readonly mode = 'sentinel'
  readonly ports: readonly number[]
  readonly #base: number
  readonly #directory = mkdtempSync(join(tmpdir(), 'slotcast-control-'))
  readonly #processes = new Map<string, ChildProcess>()
  readonly #relays: Server[] = []
  /** The connections that have lost bytes. */
  readonly #damaged = new Set<Socket>()
  /** The server that is cut off; 0: none. */
  #alone = 0

  constructor(base: number) {
    this.#base = base
    this.ports = SERVERS.map(server => base + 100 + server)
  }

  async open(settings: readonly string[]): Promise<void> {
    const primary = `127.0.0.1 ${this.#relayPort(1)}`
    for (const server of SERVERS) {
      const relay = createServer({ noDelay: true }, caller => this.#relay(caller, server))
      this.#relays.push(relay)
      await once(relay.listen(this.#relayPort(server), '127.0.0.1'), 'listening')
      this.#configure(`server${server}`, this.portOf(server), [
        ...['appendonly yes', 'appendfsync always', 'save ""', 'enable-debug-command local'],
        ...['replica-announce-ip 127.0.0.1', `replica-announce-port ${this.#relayPort(server)}`],
        'repl-diskless-sync-delay 0',
        server === 1 ? '' : `replicaof ${primary}`,
        ...settings,
      ])
      this.start(server)
      this.#configure(`sentinel${server}`, this.#base + 100 + server, [
        `sentinel monitor ${MASTER} ${primary} 2`,
        `sentinel down-after-milliseconds ${MASTER} 1000`,
        `sentinel failover-timeout ${MASTER} 3000`,
        'sentinel announce-ip 127.0.0.1',
      ])
      this.#spawn(`sentinel${server}`, '--sentinel')
    }
    await this.awaitLeader()
  }

  async close(): Promise<void> {
    await Promise.all([...this.#processes.keys()].map(name => this.#kill(name)))
    this.heal()
    for (const relay of this.#relays) relay.close()
    rmSync(this.#directory, { recursive: true, force: true })
  }

  async awaitLeader(): Promise<number> {
    let leader = 0
    const isWhole = async () => {
      const address = await askAt(this.#base + 101, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', MASTER])
      leader = Number(listOf(address)[1]) - this.#base
      const known = await askAt(this.#base + 101, ['INFO', 'sentinel'])
      const state = await askAt(this.portOf(leader), ['INFO', 'replication'])
      return (
        /status=ok.*slaves=2,sentinels=3/.test(String(known)) &&
        String(state).match(/state=online/g)?.length === 2
      )
    }
    await until(() => isWhole().catch(() => false), 'two replicas', LEADER_MS_MAX, 100)
    return leader
  }

  kill(server: number): Promise<void> {
    return this.#kill(`server${server}`)
  }

  start(server: number): void {
    this.#spawn(`server${server}`)
  }

  signal(server: number, name: NodeJS.Signals): void {
    this.#processes.get(`server${server}`)?.kill(name)
  }

  cutOff(server: number): void {
    this.#alone = server
  }

  heal(): void {
    this.#alone = 0
    for (const socket of this.#damaged) socket.destroy()
    this.#damaged.clear()
  }

  portOf(server: number): number {
    return this.#base + 200 + server
  }

  #relayPort(server: number): number {
    return this.#base + server
  }

  #configure(name: string, port: number, lines: readonly string[]): void {
    const directory = join(this.#directory, name)
    mkdirSync(directory)
    const common = [
      `port ${port}`,
      'bind 127.0.0.1',
      `bind-source-addr ${INSIDE}`,
      'protected-mode no',
    ]
    writeFileSync(join(directory, 'redis.conf'), [...common, ...lines, ''].join('\n'))
  }

  #spawn(name: string, ...flags: readonly string[]): void {
    const cwd = join(this.#directory, name)
    const child = spawn('redis-server', [join(cwd, 'redis.conf'), ...flags], {
      cwd,
      stdio: 'ignore',
    })
    const kill = () => child.kill('SIGKILL')
    this.#processes.set(name, child)
    process.once('exit', kill)
    child.once('exit', () => {
      this.#processes.delete(name)
      process.off('exit', kill)
    })
  }

  async #kill(name: string): Promise<void> {
    const child = this.#processes.get(name)
    if (child?.kill('SIGKILL')) await once(child, 'exit')
  }

  #relay(caller: Socket, server: number): void {
    const callee = connect({ port: this.portOf(server), host: '127.0.0.1', noDelay: true })
    const isInside = caller.remoteAddress === INSIDE
    const carry = (from: Socket, to: Socket) => {
      from.on('data', bytes => {
        if (isInside && this.#alone === server) this.#damaged.add(caller)
        else to.write(bytes)
      })
      from.on('error', () => {}).on('close', () => to.destroySoon())
    }
    carry(caller, callee)
    carry(callee, caller)
  }
}
