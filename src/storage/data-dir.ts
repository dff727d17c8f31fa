// A node's data directory: its lock, its identity, and the paths in it.
//
//   node.pid    process id of the node that uses it, as text
//   identity    node, cluster and starts (identity.ts); replaced at each start
//   cluster     id, level and nodes of the cluster (roster-file.ts)
//   joining     the incarnation of a node that asks to join, until it has an identity
//   reply-mark  which pops are answered, in a cluster without slots (reply-mark-file.ts)
//   wal/        segments of the write-ahead log (segment.ts)
//   snapshots/  snapshot files and their packs (snapshot-file.ts)
//   extents/    old entries of long streams (extent-store.ts); made with the first of them
//
// A new directory gets its identity last. So an identity without a log means that the log was lost. A node
// whose directory was lost comes back with another incarnation, which its peers refuse (raft.md 8).

import { OperationalError } from '../base/errors.ts'
import type { Random } from '../base/random.ts'
import type { NodeId } from '../base/types.ts'
import { type Disk, type DiskFile, removeLeftover } from './disk.ts'
import {
  type Doubt,
  IDENTITY_FORMAT,
  type Identity,
  isCopied,
  LEVELS_FORMAT,
  parseIdentity,
} from './identity.ts'

/** Formats that this build can read. */
const FORMATS: readonly number[] = [1, IDENTITY_FORMAT, LEVELS_FORMAT]
/** Bytes of an incarnation and of a run's id. */
const ID_BYTES = 16
/** The owner of a lock, if its process id is not known here. */
export const UNSEEN_PROCESS = 'another process, perhaps in another container'

export type DirectoryLock = {
  /** Why the kernel does not hold the lock, which leaves only `node.pid`. Null: it does. */
  readonly failure: string | null
  release(): void
}

/** What the lock needs from the system. */
export interface Processes {
  /** Id of this process. */
  readonly pid: number
  /** Describes process `pid` for an error message, if it runs and has the file at `path` open. Else null. */
  record(pid: number, path: string): string | null
  /** Takes the kernel's lock on `directory`. Null: another process has it. */
  lock(directory: string): DirectoryLock | null
}

export type DataDirOptions = {
  readonly directory: string
  readonly nodeId: NodeId
  /** Fingerprint of the settings that all nodes must agree on. A directory with another one is refused. */
  readonly cluster: string
}

export type DataDir = Omit<Identity, 'born' | 'home'> & {
  readonly path: string
  readonly walPath: string
  readonly snapshotsPath: string
  /** Whether the directory was made by this start. Its identity is not written yet. */
  readonly isNew: boolean
}

/**
 * Locks the directory for this process. The kernel's lock decides. Earlier builds know only `node.pid`, so that file
 * is checked and written too.
 *
 * @throws OperationalError LOCKED
 */
export function lockDataDir(disk: Disk, directory: string, processes: Processes): DirectoryLock {
  disk.makeDirectory(directory)
  const path = `${directory}/node.pid`
  const lock = processes.lock(directory)
  // It stays open: after a crash another program may have the process id in it.
  let file: DiskFile | null = null
  const release = (): void => {
    if (file !== null) removeLeftover(disk, path)
    file?.close()
    lock?.release()
  }
  try {
    const text = disk.readFile(path)?.toString('latin1').trim()
    const pid = text !== undefined && /^\d{1,10}$/.test(text) ? Number(text) : 0
    // This process's own id in the file says nothing: in a container, every node is process 1.
    const record = pid > 0 && pid !== processes.pid ? processes.record(pid, path) : null
    if (lock === null || record !== null) {
      throw new OperationalError('LOCKED', `${directory} is in use by ${record ?? UNSEEN_PROCESS}`)
    }
    if (text !== undefined) disk.remove(path)
    file = disk.open(path, 'create')
    file.write(Buffer.from(`${processes.pid}\n`, 'latin1'), 0)
    return { failure: lock.failure, release }
  } catch (error) {
    release()
    throw error
  }
}

/** A new incarnation, or the id of a run. */
export function drawId(random: Random): string {
  return Buffer.from(random.bytes(ID_BYTES)).toString('hex')
}

/** Reads the identity, or makes one for a new directory, and counts this start. Does not write it. */
export function openDataDir(disk: Disk, options: DataDirOptions, random: Random): DataDir {
  const { directory, nodeId, cluster } = options
  const paths = {
    path: directory,
    walPath: `${directory}/wal`,
    snapshotsPath: `${directory}/snapshots`,
  }
  disk.makeDirectory(paths.walPath)
  disk.makeDirectory(paths.snapshotsPath)
  disk.syncDirectory(directory)
  const draw = (): string => drawId(random)
  const text = disk.readFile(`${directory}/identity`)?.toString('utf8')
  if (text === undefined) {
    const mark = { incarnation: draw(), boot: 1, run: draw(), returns: 0 }
    const fields = { format: IDENTITY_FORMAT, nodeId, cluster, adopted: 0, doubt: null }
    return { ...paths, ...mark, ...fields, isNew: true }
  }
  const identity = parseIdentity(text)
  if (identity === null) {
    throw unusable({ path: directory, nodeId }, `${directory}/identity is damaged`)
  }
  refuseOthers(identity, options)
  const { incarnation, returns, adopted } = identity
  const mark = { incarnation, boot: identity.boot + 1, run: draw(), returns }
  const doubt = identity.doubt ?? doubtOf(disk, directory, identity)
  const rest = {
    format: Math.max(identity.format, IDENTITY_FORMAT),
    nodeId,
    cluster,
    adopted,
    doubt,
  }
  return { ...paths, ...mark, ...rest, isNew: false }
}

/**
 * The error for a directory without a usable identity. Only an operator can know whether the right one is elsewhere.
 */
export function unusable({ path, nodeId }: Pick<DataDir, 'path' | 'nodeId'>, why: string): Error {
  const advice =
    `If n${nodeId} has no other directory, move ${path} away, start the node, and run ` +
    `\`slotcast ctl readmit n${nodeId}\` (docs/recovery.md)`
  return new OperationalError('CORRUPT', `${why}. ${advice}`)
}

function refuseOthers(identity: Identity, { directory, nodeId, cluster }: DataDirOptions): void {
  if (!FORMATS.includes(identity.format)) {
    throw new OperationalError(
      'CONFIG',
      `${directory} has format ${identity.format}, this build reads 1 to ${FORMATS.at(-1)}`,
    )
  }
  if (identity.nodeId !== nodeId) {
    throw new OperationalError(
      'CONFIG',
      `${directory} belongs to node ${identity.nodeId}, not to node ${nodeId}`,
    )
  }
  if (identity.cluster !== cluster) {
    throw new OperationalError(
      'CONFIG',
      `${directory} was made with other seed nodes, or other settings that are fixed once data exists ` +
        '(docs/reference/configuration.md: agreed). Restore them, or use another directory',
    )
  }
}

function doubtOf(disk: Disk, directory: string, identity: Identity): Doubt | null {
  if (!isCopied(disk, directory, identity)) return null
  return { damage: 'old', reason: `${directory} is a copy, and may be an old one` }
}
