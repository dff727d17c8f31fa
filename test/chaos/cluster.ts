// A cluster of real processes for tests that break it: each node can be killed,
// paused, ended and started again, on data and ports of its own.
//
// Nodes run as `slotcast node`, without a supervisor, since a test decides when
// one comes back. What they print is kept when a test fails.

import { type ChildProcess, spawn } from 'node:child_process'
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { stringify } from 'yaml'
import { slotOf } from '../../src/base/slot.ts'
import type { TrialPaths } from '../../src/cli/dev/trial-paths.ts'
import { allocatorFor, ENGINE_FLAGS } from '../../src/config/memory-plan.ts'
import { doubleKeys } from '../support/log-lines.ts'
import { type Exit, expectExit, onUnexpectedExit } from '../support/node-exits.ts'
import { freePortBase } from '../support/ports.ts'
import { PROGRAM } from '../support/program.ts'
import { askAt, fieldOf, listOf, type Plain, Refused } from './connection.ts'
import { Switchboard } from './switchboard.ts'

const POLL_MS = 50
/** Far over what is promised: machines that test are busy. */
const READY_MS_MAX = 60_000
const LOG_LINES_SHOWN = 30
/** A new node fills its first segment with zeros. At the default size that takes a third of a cluster's start. */
const SEGMENT_BYTES = 8 * 1024 * 1024
/** Offset of the ports at which nodes listen whose peer ports the switchboard has. */
const BEHIND_SWITCHBOARD = 400
export const SENTINEL_PORT_OFFSET = 400
/** Settings for tests whose leaders must stay. A node hands over once stalls have cost it an election timeout. */
export const PATIENT = { raft: { election_ticks: 100 } }

type Ended = { readonly code: number | null; readonly signal: NodeJS.Signals | null }

type TlsPaths = Pick<TrialPaths, 'certificate' | 'key' | 'ca'>

export type ClusterOptions = {
  readonly nodes?: number
  /** One shard on all nodes, for plain and Sentinel clients. `leaderOf` then ignores its key. */
  readonly noSlots?: boolean
  /** The program with which the nodes start first; absent: this build. */
  readonly main?: string
  /** Under `cluster:` in the file that all nodes share. */
  readonly settings?: Record<string, unknown>
  /** Further options of each node under `node:`. */
  readonly node?: Record<string, unknown>
  /** Further options of a node under `node.peer:`. */
  readonly peer?: (node: number, directory: string) => Record<string, unknown>
  /** Of the Node.js that runs the nodes. */
  readonly flags?: readonly string[]
  /** How large the heap of each node may become; absent: as the engine decides. */
  readonly heapMiB?: number
  /** Where the cluster's directory is made; absent: among the temporary files. */
  readonly parent?: string
  /** Data directories that are not below the cluster's own. */
  readonly dataDirs?: Readonly<Record<number, string>>
  /** The nodes also serve clients with TLS. The tests themselves connect without it. */
  readonly tls?: TlsPaths | null
  /** The links between the founders lead through `switchboard`. */
  readonly hasSwitchboard?: boolean
  /** Runs as soon as a node has a new process. */
  readonly started?: (node: number, pid: number) => void
}

export class LocalNode {
  readonly number: number
  readonly dataDir: string
  readonly logPath: string
  started: ClusterOptions['started']
  readonly #files: readonly string[]
  readonly #flags: readonly string[]
  readonly #crashed: (error: Error) => void
  /** Variables of its process, beside those of the test. */
  variables: Readonly<Record<string, string>> = {}
  #isRetired = false
  #child: ChildProcess | null = null
  #ended: Promise<Ended> = Promise.resolve({ code: null, signal: null })

  constructor(
    number: number,
    directory: string,
    dataDir: string,
    flags: readonly string[],
    crashed: (error: Error) => void,
  ) {
    this.#crashed = crashed
    this.#flags = flags
    this.number = number
    this.dataDir = dataDir
    this.logPath = join(directory, `n${number}.log`)
    this.#files = [join(directory, 'cluster.yaml'), join(directory, `n${number}.yaml`)]
  }

  /** Paths of its configuration. */
  get files(): readonly string[] {
    return this.#files
  }

  get isRunning(): boolean {
    return this.#child !== null
  }

  /** 0: it does not run. */
  get pid(): number {
    return this.#child?.pid ?? 0
  }

  /** What the node printed since it was first started. */
  get log(): string {
    return readFileSync(this.logPath, 'utf8')
  }

  /** @param main the program, for another build than this one */
  start(main = PROGRAM): void {
    if (this.#child !== null) throw new Error(`n${this.number} runs already`)
    if (this.#isRetired) throw new Error(`the cluster of n${this.number} has ended`)
    const log = openSync(this.logPath, 'a')
    const configs = this.#files.flatMap(file => ['--config', file])
    // The channel ends a node whose test was killed.
    const child = spawn(process.execPath, [...this.#flags, main, 'node', ...configs], {
      stdio: ['ignore', log, log, 'ipc'],
      env: { ...this.variables, ...process.env },
    })
    closeSync(log)
    onUnexpectedExit(child, this.#crashed)
    this.#child = child
    this.started?.(this.number, this.pid)
    this.#ended = new Promise(resolve => {
      child.once('exit', (code, signal) => {
        if (this.#child === child) this.#child = null
        resolve({ code, signal })
      })
    })
  }

  signal(name: NodeJS.Signals): void {
    if (this.#child === null) throw new Error(`n${this.number} is not running`)
    this.#child.kill(name)
  }

  /** The running process may end by itself in this way. Any other exit fails the test. */
  expectExit(exit: Exit): void {
    if (this.#child === null) throw new Error(`n${this.number} is not running`)
    expectExit(this.#child, exit)
  }

  /** Waits for the end of the process. */
  ended(): Promise<Ended> {
    return this.#ended
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL')
    await this.#ended
  }

  /** Kills it for good: a story that goes on after a failure cannot start it again. */
  async retire(): Promise<void> {
    this.#isRetired = true
    if (this.isRunning) await this.kill()
  }

  /** SIGTERM. @returns how it ended, and after how many ms */
  async terminate(): Promise<Ended & { readonly ms: number }> {
    const since = performance.now()
    this.signal('SIGTERM')
    const ended = await this.#ended
    return { ...ended, ms: performance.now() - since }
  }
}

export class LocalCluster {
  readonly directory: string
  readonly nodes: LocalNode[] = []
  readonly switchboard = new Switchboard()
  readonly #options: ClusterOptions
  readonly #base: number
  readonly #crash = Promise.withResolvers<never>()
  #isOver = false

  private constructor(directory: string, base: number, options: ClusterOptions) {
    this.directory = directory
    this.#base = base
    this.#options = options
    const cluster = {
      name: 'chaos',
      ...(options.noSlots && { enabled: false }),
      ...options.settings,
      storage: { segment_bytes: SEGMENT_BYTES, ...(options.settings?.['storage'] as object) },
    }
    writeFileSync(join(directory, 'cluster.yaml'), stringify({ cluster }))
    const numbers = Array.from({ length: options.nodes ?? 3 }, (_, i) => i + 1)
    const seeds = numbers.map(number => `n${number}=127.0.0.1:${this.peerPort(number)}`)
    for (const _ of numbers) this.#add({ seeds })
  }

  /** Starts one more node, which joins by `token`. */
  join(token: string, main = PROGRAM): LocalNode {
    const running = this.nodes.filter(({ isRunning }) => isRunning)
    const addresses = running.map(({ number }) => `127.0.0.1:${this.peerPort(number)}`)
    const node = this.#add({ join: addresses.join(), join_token: token })
    node.start(main)
    return node
  }

  /** @param membership the options by which the node finds the others */
  #add(membership: object): LocalNode {
    const { directory } = this
    const { dataDirs, flags = [], hasSwitchboard, heapMiB, peer, tls } = this.#options
    const number = this.nodes.length + 1
    const dataDir = dataDirs?.[number] ?? join(directory, `n${number}`)
    const server = (offset: number) => ({ listen: `127.0.0.1:${this.#base + offset + number}` })
    const node = {
      id: `n${number}`,
      data_dir: dataDir,
      resp: server(0),
      grpc: server(100),
      peer: { ...server(hasSwitchboard ? BEHIND_SWITCHBOARD : 200), ...peer?.(number, directory) },
      admin: server(300),
      ...membership,
      ...this.#options.node,
      ...(tls && { tls: tlsSettings(tls) }),
    }
    writeFileSync(join(directory, `n${number}.yaml`), stringify({ node }))
    const heap = heapMiB === undefined ? [] : [`--max-old-space-size=${heapMiB}`]
    const added = new LocalNode(
      number,
      directory,
      dataDir,
      [...ENGINE_FLAGS, ...flags, ...heap],
      this.#crash.reject,
    )
    added.started = this.#options.started
    const memory = this.#options.node?.['memory_bytes']
    if (typeof memory === 'number') added.variables = allocatorFor(memory)
    this.nodes.push(added)
    return added
  }

  /** Starts a cluster, runs `scenario` on it, and ends it. When the story fails, the data and the logs stay. */
  static async run(
    options: ClusterOptions,
    scenario: (cluster: LocalCluster) => Promise<void>,
  ): Promise<void> {
    const directory = mkdtempSync(join(options.parent ?? tmpdir(), 'slotcast-chaos-'))
    mkdirSync(directory, { recursive: true })
    const base = await freePortBase(options.nodes ?? 3)
    const cluster = new LocalCluster(directory, base, options)
    try {
      for (const { number } of options.hasSwitchboard ? cluster.nodes : [])
        await cluster.switchboard.serve(
          number,
          cluster.peerPort(number),
          base + BEHIND_SWITCHBOARD + number,
        )
      for (const node of cluster.nodes) node.start(options.main)
      const story = cluster.awaitReady().then(() => scenario(cluster))
      // The end is part of the race, since the exit of a node may be noticed only then.
      await Promise.race([cluster.#crash.promise, story.then(() => cluster.#end())])
      cluster.#checkLogs()
    } catch (error) {
      cluster.#tell()
      throw error
    } finally {
      await cluster.#end()
    }
    rmSync(directory, { recursive: true, force: true })
  }

  /** Rejects when a node exits unexpectedly. `run` then fails, without waiting for the story. */
  get crash(): Promise<never> {
    return this.#crash.promise
  }

  /** The program with which the first nodes started. */
  get main(): string {
    return this.#options.main ?? PROGRAM
  }

  /** The story has ended: nobody will answer any more. */
  get isOver(): boolean {
    return this.#isOver
  }

  node(number: number): LocalNode {
    const node = this.nodes[number - 1]
    if (node === undefined) throw new Error(`no node ${number}`)
    return node
  }

  respPort(node: number): number {
    return this.#base + node
  }

  /** Open if the cluster has the setting `sentinel_port_offset: SENTINEL_PORT_OFFSET`. */
  sentinelPort(node: number): number {
    return this.respPort(node) + SENTINEL_PORT_OFFSET
  }

  grpcAddress(node: number): string {
    return `127.0.0.1:${this.#base + 100 + node}`
  }

  peerPort(node: number): number {
    return this.#base + 200 + node
  }

  httpPort(node: number): number {
    return this.#base + 300 + node
  }

  /** The node that listens on a RESP or a gRPC port. */
  nodeAt(port: number): number {
    return (port - this.#base) % 100
  }

  /** What /readyz says: null when the node serves and knows all leaders, else why not. */
  async readiness(node: number): Promise<string | null> {
    try {
      const response = await fetch(`http://127.0.0.1:${this.httpPort(node)}/readyz`, {
        signal: AbortSignal.timeout(2_000),
      })
      const text = await response.text()
      if (response.status !== 200) return text.trim()
      return /^shard \d+ has no leader$/m.exec(text)?.[0] ?? null
    } catch (error) {
      return `no answer: ${(error as Error).message}`
    }
  }

  /** What /metrics says. */
  async metrics(node: number): Promise<string> {
    return (await fetch(`http://127.0.0.1:${this.#base + 300 + node}/metrics`)).text()
  }

  /** Waits until `nodes` serve. @returns ms */
  async awaitReady(nodes = this.nodes.map(node => node.number)): Promise<number> {
    const since = performance.now()
    const waiting = new Map<number, string>(nodes.map(node => [node, '']))
    while (waiting.size > 0) {
      for (const node of [...waiting.keys()]) {
        if (!this.node(node).isRunning) throw new Error(`n${node} has ended; its log says why`)
        const reason = await this.readiness(node)
        if (reason === null) waiting.delete(node)
        else waiting.set(node, reason)
      }
      const ms = performance.now() - since
      if (ms > READY_MS_MAX)
        throw new Error(`not ready: ${[...waiting].map(([n, why]) => `n${n}: ${why}`).join('; ')}`)
      if (waiting.size > 0) await sleep(POLL_MS)
    }
    return performance.now() - since
  }

  /**
   * The node that leads the shard of `key`, as a running node knows it. It passes the shard on within seconds if the
   * shard's home is another node. So a test that relies on the answer calls `awaitHome` before its faults.
   */
  async leaderOf(key: string): Promise<number> {
    const slot = slotOf(Buffer.from(key, 'latin1'))
    const end = performance.now() + READY_MS_MAX
    while (performance.now() < end) {
      for (const { number, isRunning } of this.nodes) {
        if (!isRunning) continue
        const leader = await this.#leaderPort(number, slot).catch(() => null)
        if (leader !== null && this.node(this.nodeAt(leader)).isRunning) return this.nodeAt(leader)
      }
      await sleep(POLL_MS)
    }
    throw new Error(`nobody leads slot ${slot}`)
  }

  /** The last election in `shard` that a node has logged. */
  newestLeader(shard: number): { readonly term: number; readonly node: number } {
    const pattern = new RegExp(`^.*"shard":${shard},.*"the shard has a new leader"}$`, 'gm')
    const { term, leader } = this.nodes
      .flatMap(({ log }) => log.match(pattern) ?? [])
      .map(line => JSON.parse(line))
      .reduce((last, line) => (line.term > last.term ? line : last))
    return { term, node: Number(leader.slice(1)) }
  }

  /** The RESP port of the leader of `slot`, as `node` knows it, or null. */
  async #leaderPort(node: number, slot: number): Promise<number | null> {
    if (!this.#options.noSlots) return leaderIn(await this.#ask(node, ['CLUSTER', 'SLOTS']), slot)
    const address = await this.#ask(node, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'])
    return Array.isArray(address) ? Number(address[1]) : null
  }

  /** Waits until every node leads a shard, and every shard is led by its home. Then no leader has a reason to move. */
  async awaitHome(): Promise<void> {
    const end = performance.now() + READY_MS_MAX
    for (;;) {
      const slots = await this.#ask(1, ['CLUSTER', 'SLOTS'])
      const leaders = new Set(listOf(slots).map(range => String(listOf(listOf(range)[2] ?? [])[1])))
      const away = shardsAwayIn(await this.#ask(1, ['SLOTCAST', 'SHARDS']))
      if (leaders.size === this.nodes.length && away.length === 0) return
      if (performance.now() > end)
        throw new Error(`the ports ${[...leaders]} lead, and the shards [${away}] are not at home`)
      await sleep(POLL_MS)
    }
  }

  /** For each node a key that it leads, and is the home of. */
  async keyOfEach(prefix: string): Promise<string[]> {
    await this.awaitHome()
    const keys: string[] = []
    for (let i = 0; keys.filter(Boolean).length < this.nodes.length; i += 1) {
      const key = `${prefix}${i}`
      const leader = await this.leaderOf(key)
      keys[leader - 1] ??= key
    }
    return keys
  }

  /** For each shard a key that it has. */
  async keyOfEachShard(prefix: string): Promise<string[]> {
    const ranges = listOf(await this.#ask(1, ['CLUSTER', 'SLOTS'])).map(range =>
      listOf(range).slice(0, 2).map(Number),
    )
    return ranges.map(([first = 0, last = 0]) => {
      for (let i = 0; ; i += 1) {
        const slot = slotOf(Buffer.from(`${prefix}${i}`))
        if (first <= slot && slot <= last) return `${prefix}${i}`
      }
    })
  }

  #ask(node: number, args: readonly string[]): Promise<Plain> {
    return askAt(this.respPort(node), args)
  }

  #checkLogs(): void {
    for (const { log } of this.nodes) {
      const line = log.split('\n').find(text => doubleKeys(text).length > 0)
      if (line !== undefined) throw new Error(`a key stands twice in ${line}`)
    }
  }

  async #end(): Promise<void> {
    this.#isOver = true
    this.switchboard.close()
    await Promise.all(this.nodes.map(node => node.retire()))
  }

  #tell(): void {
    console.error(`data and logs stay in ${this.directory}`)
    for (const node of this.nodes) {
      const lines = node.log.trimEnd().split('\n').slice(-LOG_LINES_SHOWN)
      console.error(`n${node.number}:\n${lines.map(line => `  ${line}`).join('\n')}`)
    }
  }
}

function tlsSettings({ certificate, key, ca }: TlsPaths): object {
  return { certificate, key, ca, client_certificates: 'optional', mode: 'optional' }
}

/** The RESP port of the leader of `slot` in an answer of CLUSTER SLOTS, or null. */
function leaderIn(slots: Plain, slot: number): number | null {
  if (slots instanceof Refused) return null
  for (const range of listOf(slots)) {
    const [first, last, leader] = listOf(range)
    if (Number(first) <= slot && slot <= Number(last)) {
      const port = Number(listOf(leader)[1])
      return port > 0 ? port : null
    }
  }
  return null
}

/** The shards that are not led by their home, in an answer of SLOTCAST SHARDS. Release 0.1 does not tell them. */
export function shardsAwayIn(answer: Plain): Plain[] {
  return listOf(fieldOf(answer, 'shards')).flatMap(shard => {
    const home = fieldOf(shard, 'home_node_id')
    return home && home !== fieldOf(shard, 'leader_node_id') ? [fieldOf(shard, 'shard_id')] : []
  })
}
