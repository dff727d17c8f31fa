// Runs a local cluster: starts one process for each node, restarts those that fail, and stops them.
//
// The nodes log to files beside their data; this process prints a summary. Over an IPC channel each node
// reports whether it is ready. When this process ends, even by SIGKILL, the channel closes and the nodes exit.

import type { ChildProcess } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { OperationalError } from '../../base/errors.ts'
import { EXIT_REMOVED } from '../../base/roster.ts'
import { type Environment, formatAddress, type NodeConfig } from '../../config/config.ts'
import { environmentName } from '../../config/table.ts'
import { onceRunnerIsGone } from '../../system/runner.ts'
import { LocalCluster, type LocalClusterOptions, type LocalNode } from './local-cluster.ts'
import { localNumbers } from './local-numbers.ts'
import { type NodeEnd, STOP_MS, say, startNodeProcess } from './node-process.ts'
import { Readiness } from './readiness.ts'
import { prepareStart, type SupervisorLock } from './start-checks.ts'
import type { TrialPaths } from './trial-paths.ts'

export type SupervisorOptions = LocalClusterOptions & {
  /** Whether a node that fails is started again. */
  readonly restart: boolean
  /** The data is deleted afterwards, so the nodes need not stop in order. */
  readonly temporary?: boolean
  /** Default: that of this process. */
  readonly environment?: Environment
  /** Gets the lines for the user. Default: they go to standard output. */
  readonly say?: (line: string) => void
  /** Called once, when all nodes are ready. */
  readonly onReady?: (nodes: readonly LocalNode[]) => void
}

const RESTART_MS = 1000
/** The pause doubles up to this with each failed start. */
const RESTART_MS_MAX = 4000
/** A node is given up after so many consecutive starts in which it never became ready. */
const STARTS_IN_VAIN_MAX = 5

type Child = LocalNode & {
  process: ChildProcess | null
  restartTimer: NodeJS.Timeout | null
  startsInVain: number
  /** A test has asked for the end of its process. */
  isKilled: boolean
}

export class Supervisor {
  readonly #options: SupervisorOptions
  readonly #cluster: LocalCluster
  readonly #children: readonly Child[]
  readonly #readiness: Readiness
  readonly #say: (line: string) => void
  #environment: Environment = {}
  #lock: SupervisorLock | null = null
  /** Null: clients connect without TLS. */
  #certificates: TrialPaths | null = null
  #stopping = false
  #failure: OperationalError | null = null
  #finish: ((error: OperationalError | null) => void) | null = null

  /** @throws OperationalError CONFIG when there are not enough ports above the base */
  constructor(options: SupervisorOptions) {
    this.#options = options
    this.#say = options.say ?? say
    const numbers = localNumbers(options)
    if (numbers.length === 0)
      throw new OperationalError(
        'CONFIG',
        `the nodes in ${options.dataDir} were removed from their cluster, or are already running`,
      )
    this.#cluster = new LocalCluster(options, numbers)
    this.#children = this.#cluster.nodes.map(node => ({
      ...node,
      process: null,
      restartTimer: null,
      startsInVain: 0,
      isKilled: false,
    }))
    const names = this.#children.map(({ name }) => name)
    this.#readiness = new Readiness(names, this.#say, seconds => {
      this.#introduceCluster(seconds)
      options.onReady?.(this.#cluster.nodes)
    })
  }

  /** Resolves when all nodes were stopped. @throws OperationalError when the cluster cannot start */
  async run(): Promise<void> {
    // The reader of the output may exit before the nodes do.
    process.stdout.on('error', () => {})
    const { passed, ignored } = this.#cluster.environment(this.#options.environment ?? process.env)
    this.#environment = this.#children.some(({ number }) => number > this.#options.nodes)
      ? withJoinToken(passed)
      : passed
    if (ignored.length > 0) {
      this.#say(
        `ignored: ${ignored.join(', ')}; each node needs its own, which it gets from the flags of this command`,
      )
    }
    this.#lock = await prepareStart(this.#cluster, passed, this.#say)
    try {
      this.#certificates = await this.#cluster.makeCertificates()
      if (!this.#stopping) await this.#runNodes()
    } finally {
      this.#lock.release()
    }
  }

  stop(): void {
    this.#stop(null)
  }

  /** Kills a node with SIGKILL, and resolves when it has ended. It is started again like one that failed. */
  async kill(name: string): Promise<void> {
    const child = this.#children.find(each => each.name === name)
    if (!child?.process) return
    child.isKilled = true
    child.process.kill('SIGKILL')
    await once(child.process, 'close')
  }

  #runNodes(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#finish = error => (error === null ? resolve() : reject(error))
      try {
        this.#cluster.writeFiles()
        for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
          process.on(signal, () => this.#stop(null))
        }
        onceRunnerIsGone(() => this.#stop(null))
        for (const child of this.#children) {
          this.#start(child)
          this.#say(introduce(child))
        }
        this.#readiness.begin()
      } catch (error) {
        this.#stop(new OperationalError('CONFIG', (error as Error).message, error))
      }
    })
  }

  #introduceCluster(seconds: string): void {
    const count = this.#children.length
    const { resp, grpc } = (this.#children[0] as Child).listen
    const ca = this.#certificates?.ca
    const flags = [
      ...(this.#options.cluster ? ['-c'] : []),
      ...(ca === undefined ? [] : ['--tls', '--cacert', ca]),
      ...(this.#config.node.security.password === null ? [] : ['--askpass']),
    ]
    const { admin } = (this.#children[0] as Child).advertise
    this.#say(`console: ${ca === undefined ? 'http' : 'https'}://${admin}/`)
    const { sentinelPortOffset: offset, sentinelName } = this.#config.cluster
    if (offset > 0) {
      const ports = this.#children.map(({ listen }) => listen.resp.port + offset)
      this.#say(`sentinels: ports ${ports.join(', ')}, name ${sentinelName}`)
    }
    const command = this.#config.cluster.mode === 'no-slots' ? ' ROLE' : ''
    this.#say(
      `ready: ${count} node${count > 1 ? 's' : ''} after ${seconds} s; try: ${['redis-cli', ...flags].join(' ')} -p ${resp.port}${command}`,
    )
    if (ca === undefined) return
    const seed = formatAddress(grpc)
    this.#say(
      `slotcast/client: connect({ seeds: ['${seed}'], tls: { ca: readFileSync('${ca}') } })`,
    )
    this.#say(`slotcast ctl status --address ${seed} --cacert ${ca}`)
  }

  get #config(): NodeConfig {
    return this.#cluster.configOf(this.#children[0] as Child, this.#environment)
  }

  #start(child: Child): void {
    const { name, log } = child
    const { flags, environment } = this.#cluster.nodeStart(this.#environment)
    const files = this.#cluster.filesOf(child).map(({ file }) => file)
    child.startsInVain += 1
    child.isKilled = false
    child.process = startNodeProcess(
      { name, flags, files, log, environment },
      waitsFor => {
        if (waitsFor === null) child.startsInVain = 0
        this.#readiness.onReport(name, waitsFor)
      },
      end => this.#ended(child, child.isKilled ? { ...end, how: `${name} was killed` } : end),
    )
  }

  get #isNoneLeft(): boolean {
    return this.#children.every(each => each.process === null && each.restartTimer === null)
  }

  #ended(child: Child, { code, how }: NodeEnd): void {
    child.process = null
    if (this.#stopping) {
      this.#finishWhenAllEnded(null)
      return
    }
    if (code === EXIT_REMOVED) {
      this.#say(`${child.name} was removed from the cluster; ${child.dataDir} can be deleted`)
      if (this.#isNoneLeft) this.#stop(null)
      else this.#readiness.onReport(child.name, null)
      return
    }
    this.#readiness.onReport(child.name, 'not running')
    const isInVain = child.startsInVain >= STARTS_IN_VAIN_MAX
    if (!this.#readiness.wasReached && (code !== null || isInVain)) {
      // Further restarts would only hide the reason.
      this.#stop(new OperationalError('CONFIG', how))
    } else if (!this.#options.restart || isInVain) {
      const reason = isInVain ? `${STARTS_IN_VAIN_MAX} failed starts` : '--no-restart'
      this.#say(`${how}; left dead (${reason})`)
      if (this.#isNoneLeft) {
        this.#stop(new OperationalError('CONFIG', 'no node is left'))
      }
    } else {
      this.#startLater(child, how)
    }
  }

  #startLater(child: Child, how: string): void {
    const pause = Math.min(RESTART_MS * 2 ** Math.max(0, child.startsInVain - 1), RESTART_MS_MAX)
    this.#say(`${how}; starting it again in ${pause / 1000} s`)
    child.restartTimer = setTimeout(() => {
      child.restartTimer = null
      this.#start(child)
      this.#say(`${child.name} started again, process ${child.process?.pid}`)
    }, pause)
  }

  #stop(error: OperationalError | null): void {
    if (this.#stopping) {
      // A second signal kills the nodes.
      for (const child of this.#children) child.process?.kill('SIGKILL')
      return
    }
    this.#stopping = true
    this.#readiness.end()
    this.#lock?.loosen()
    for (const child of this.#children) {
      if (child.restartTimer !== null) clearTimeout(child.restartTimer)
      child.process?.kill(this.#options.temporary ? 'SIGKILL' : 'SIGTERM')
    }
    const kill = setTimeout(() => {
      for (const child of this.#children) child.process?.kill('SIGKILL')
    }, STOP_MS)
    kill.unref()
    this.#finishWhenAllEnded(error)
  }

  #finishWhenAllEnded(error: OperationalError | null): void {
    this.#failure ??= error
    if (this.#children.every(child => child.process === null)) this.#finish?.(this.#failure)
  }
}

/** A node that has joined needs a token again if its directory is lost. */
function withJoinToken(environment: Environment): Environment {
  if (environment[environmentName('cluster.join_token_file')]) return environment
  return { [environmentName('cluster.join_token')]: randomUUID(), ...environment }
}

function introduce({ name, advertise, log }: Child): string {
  const { resp, grpc, peer, admin } = advertise
  return `${name}  resp ${resp}  grpc ${grpc}  peer ${peer}  http ${admin}  log ${log}`
}
