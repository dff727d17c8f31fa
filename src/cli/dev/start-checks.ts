// Checks before `slotcast dev` starts a node: the directory and the ports are free, and the data fits the options.
//
// No file of a running cluster is changed before all checks have passed.

import {
  existsSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { createServer } from 'node:net'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { OperationalError } from '../../base/errors.ts'
import { type Environment, formatAddress, type NodeConfig } from '../../config/config.ts'
import { refuseExposedStart } from '../../config/exposure.ts'
import { type DirectoryLock, UNSEEN_PROCESS } from '../../storage/data-dir.ts'
import { parseIdentity } from '../../storage/identity.ts'
import { makeDirectories } from '../../storage/node-disk.ts'
import { lockDirectory } from '../../system/directory-lock.ts'
import { describeListener, describeProcess, holdsFile } from '../../system/processes.ts'
import type { Address } from '../../topology/slot-map.ts'
import {
  LISTENER_NAMES,
  LOCAL_NODES_MAX,
  LocalCluster,
  type LocalClusterOptions,
  type LocalNode,
} from './local-cluster.ts'

/** Nodes whose supervisor was killed exit within this time. */
const ORPHANS_MS = 6000
const LOOK_MS = 200

/** The kernel's lock on the directory, and `dev.pid`: the process id of the supervisor. Empty while its nodes exit. */
export class SupervisorLock {
  readonly #path: string
  readonly #lock: DirectoryLock
  /** An earlier supervisor ended before its nodes did. */
  readonly wasLeft: boolean

  constructor(dataDir: string) {
    this.#path = join(dataDir, 'dev.pid')
    const pid = numberIn(this.#path)
    if (pid !== 0 && pid !== process.pid && holdsFile(pid, this.#path)) throw inUse(dataDir, pid)
    const lock = lockDirectory(dataDir, 'exclusive')
    if (lock === null) {
      // It may have been started at the same time.
      const owner = numberIn(this.#path)
      const isSeen = owner !== 0 && owner !== process.pid && holdsFile(owner, this.#path)
      throw inUse(dataDir, isSeen ? owner : 0)
    }
    this.#lock = lock
    try {
      this.wasLeft = existsSync(this.#path)
      rmSync(this.#path, { force: true })
      // The file stays open, which proves that the process is alive. After a crash its id may belong to another
      // program.
      writeSync(openSync(this.#path, 'wx'), `${process.pid}\n`)
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code
      lock.release()
      // A supervisor without the kernel's lock was started at the same time.
      if (code === 'EEXIST') throw inUse(dataDir, numberIn(this.#path))
      throw cannotUse(dataDir, error as NodeJS.ErrnoException)
    }
  }

  /** Lets the next supervisor take the directory and wait until these nodes have exited. */
  loosen(): void {
    if (numberIn(this.#path) === process.pid) writeFileSync(this.#path, '')
    this.#lock.release()
  }

  release(): void {
    this.loosen()
    // Otherwise the file belongs to the next supervisor already.
    if (numberIn(this.#path) === 0) rmSync(this.#path, { force: true })
  }
}

/**
 * Locks the directory for this process and checks that the cluster can start.
 *
 * @param say called when the start has to wait for something
 * @returns the lock of the directory
 * @throws OperationalError with one line that names the obstacle
 */
export async function prepareStart(
  cluster: LocalCluster,
  environment: Environment,
  say: (line: string) => void,
): Promise<SupervisorLock> {
  const { dataDir } = cluster.options
  const [first] = cluster.nodes
  const fingerprint = first && cluster.configOf(first, environment).fingerprint
  for (const node of cluster.nodes) refuseExposedStart(cluster.configOf(node, environment))
  makeDirectory(dataDir)
  const lock = new SupervisorLock(dataDir)
  try {
    const hasOrphans = lock.wasLeft && cluster.nodes.some(node => holderOf(node) !== 0)
    if (hasOrphans) say('waiting for the nodes of the previous run to exit')
    await within(hasOrphans ? ORPHANS_MS : 0, () => checkFree(cluster, environment))
    for (const node of cluster.nodes) {
      const made = clusterOf(node)
      if (made !== null && made !== fingerprint) {
        throw new OperationalError('CONFIG', howMade(cluster, environment, made))
      }
    }
    return lock
  } catch (error) {
    lock.release()
    throw error
  }
}

/** Retries for `ms`. */
async function within(ms: number, attempt: () => Promise<void>): Promise<void> {
  const deadline = performance.now() + ms
  for (;;) {
    try {
      await attempt()
      return
    } catch (error) {
      if (performance.now() >= deadline) throw error
      await new Promise(resolve => setTimeout(resolve, LOOK_MS))
    }
  }
}

/** Rejects when a process uses the data or a port of one of the nodes. */
async function checkFree(cluster: LocalCluster, environment: Environment): Promise<void> {
  const { nodes } = cluster
  for (const node of nodes) {
    const pid = holderOf(node)
    if (pid !== 0) throw inUse(node.dataDir, pid)
  }
  for (const node of nodes) await checkPorts(cluster.configOf(node, environment))
}

/** Rejects when the node could not listen on one of its ports. */
export async function checkPorts({ node, cluster }: NodeConfig): Promise<void> {
  for (const door of LISTENER_NAMES) await probe(node[door].listen)
  const { host, port } = node.resp.listen
  for (const offset of [cluster.replicaPortOffset, cluster.sentinelPortOffset])
    if (offset > 0) await probe({ host, port: port + offset })
}

function makeDirectory(dataDir: string): void {
  try {
    makeDirectories(dataDir)
  } catch (error) {
    throw cannotUse(dataDir, error as NodeJS.ErrnoException)
  }
}

function cannotUse(dataDir: string, error: NodeJS.ErrnoException): OperationalError {
  const advice = 'choose another --data-dir'
  const reasons: Readonly<Record<string, string>> = {
    EEXIST: 'it is a file or a broken link, not a directory',
    ENOENT: 'no directory can be made there',
    ENOTDIR: 'a part of this path is a file, not a directory',
    EACCES: `${userInfo().username} may not write there`,
    EPERM: `${userInfo().username} may not write there`,
    EROFS: 'it is on a read-only filesystem',
    ENOSPC: 'the disk is full',
  }
  const reason = reasons[error.code ?? ''] ?? error.message
  return new OperationalError(
    'CONFIG',
    `cannot keep data in ${dataDir}: ${reason}; ${advice}`,
    error,
  )
}

/** @param pid 0: not known */
function inUse(directory: string, pid: number): OperationalError {
  const owner = pid === 0 ? UNSEEN_PROCESS : describeProcess(pid)
  return new OperationalError(
    'LOCKED',
    `${directory} is in use by ${owner}; stop that, or choose another --data-dir and --port-base`,
  )
}

function numberIn(path: string): number {
  try {
    return Number(readFileSync(path, 'latin1').trim()) || 0
  } catch {
    return 0
  }
}

/** Id of the process that uses a node's data. 0: none. */
export function holderOf({ dataDir }: Pick<LocalNode, 'dataDir'>): number {
  const path = join(dataDir, 'node.pid')
  const pid = numberIn(path)
  return pid !== 0 && holdsFile(pid, path) ? pid : 0
}

/**
 * Fingerprint of the cluster that a node's data belongs to. Null: there is no data, or it is damaged, which the node
 * reports.
 */
function clusterOf({ dataDir }: LocalNode): string | null {
  const path = join(dataDir, 'identity')
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return null
  return parseIdentity(readFileSync(path, 'utf8'))?.cluster ?? null
}

/** Finds the options with which data was created, by trying which of them give its fingerprint. */
function howMade({ options }: LocalCluster, environment: Environment, made: string): string {
  const choices = [true, false].flatMap(cluster =>
    Array.from({ length: LOCAL_NODES_MAX }, (_, i) => ({ nodes: i + 1, cluster })),
  )
  const found = choices.find(
    choice => fingerprintOf({ ...options, ...choice, portBase: 1 }, environment) === made,
  )
  const advice = 'use another --data-dir, or delete it'
  if (found === undefined) {
    return `${options.dataDir} was made with other settings of the cluster (SLOTCAST_CLUSTER_...); use those again, ${advice}`
  }
  const { nodes } = found
  const flag = flagOf(found, options)
  return `${options.dataDir} was made with ${nodes} node${nodes > 1 ? 's' : ''}${flag}; ${advice}`
}

/** The flag in which the start that made the data differs from this one. */
function flagOf(
  made: Pick<LocalClusterOptions, 'nodes' | 'cluster'>,
  now: LocalClusterOptions,
): string {
  if (made.nodes === 1) {
    if (now.nodes > 1) return ''
    return made.cluster ? ' with --cluster' : ' without --cluster'
  }
  if (!made.cluster) return ' with --no-slots'
  return now.cluster || now.nodes === 1 ? '' : ' without --no-slots'
}

/** Null: the options are invalid. */
function fingerprintOf(options: LocalClusterOptions, environment: Environment): string | null {
  try {
    const cluster = new LocalCluster(options)
    return (
      cluster.nodes.slice(0, 1).map(node => cluster.configOf(node, environment))[0]?.fingerprint ??
      null
    )
  } catch (error) {
    if (error instanceof OperationalError) return null
    throw error
  }
}

/** Rejects when a node could not listen at `address`. */
function probe(address: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    const server = createServer()
    server.once('error', (error: NodeJS.ErrnoException) => {
      const where = formatAddress(address)
      const text =
        error.code === 'EADDRINUSE'
          ? `${where} is in use by ${describeListener(address)}; stop that, or choose another --port-base`
          : `cannot listen on ${where}: ${error.message}`
      reject(new OperationalError('PORT', text, error))
    })
    server.listen({ ...address, exclusive: true }, () => server.close(() => resolve()))
  })
}
