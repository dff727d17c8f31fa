// The data directory of a stopped node, opened like at a start of the node, but without changing it.

import { OperationalError } from '../base/errors.ts'
import type { LogFields, Logger } from '../base/log.ts'
import { Metrics } from '../base/metrics.ts'
import type { Roster } from '../base/roster.ts'
import type { Disk } from '../storage/disk.ts'
import {
  IDENTITY_FORMAT,
  type Identity,
  parseIdentity,
  writeIdentity,
} from '../storage/identity.ts'
import { NodeDisk } from '../storage/node-disk.ts'
import { readBelonging } from '../storage/roster-file.ts'
import { readSegmentHeader, SEGMENT_HEADER_BYTES, segmentNumber } from '../storage/segment.ts'
import { Storage } from '../storage/storage.ts'
import { readingProcesses, systemRandom } from '../system/ports.ts'
import { OverlayDisk } from './overlay-disk.ts'

const MiB = 1024 * 1024

export type StoppedDirectory = {
  readonly path: string
  readonly identity: Identity
  /** Null: its file is missing or damaged. */
  readonly roster: Roster | null
  /** The directory's storage, for reading. Writes stay in memory. */
  readonly storage: Storage
  /** Warnings of the start, one line each. */
  readonly faults: readonly string[]
  close(): void
}

/**
 * Opens the directory at `path`. Repairs are made in memory only.
 *
 * @throws OperationalError CONFIG: no data directory; LOCKED: a node runs on it; CORRUPT: its owner cannot be
 *         determined
 */
export function openStopped(path: string): StoppedDirectory {
  const disk = new OverlayDisk(new NodeDisk())
  const faults: string[] = []
  try {
    const identity = identityOf(disk, path)
    const { nodeId, cluster } = identity
    const options = {
      directory: path,
      nodeId,
      cluster,
      segmentBytes: MiB,
      cacheBytesPerShard: MiB,
      reserveBytes: 0,
      random: systemRandom,
      processes: readingProcesses,
    }
    const storage = Storage.open(disk, options, faultLogger(faults), new Metrics())
    const close = (): void => {
      storage.close()
      disk.release()
    }
    return { path, identity, roster: readBelonging(disk, path).roster, storage, faults, close }
  } catch (error) {
    disk.release()
    throw error
  }
}

function identityOf(disk: Disk, path: string): Identity {
  const text = disk.readFile(`${path}/identity`)?.toString('utf8')
  const identity = text === undefined ? null : parseIdentity(text)
  if (identity !== null) return identity
  const owner = ownerOf(disk, `${path}/wal`)
  if (owner === null && text === undefined) {
    throw new OperationalError('CONFIG', `${path} is not the data directory of a node`)
  }
  if (owner === null) {
    throw new OperationalError('CORRUPT', `${path}: neither the identity nor the log can be read`)
  }
  const reason = `${path}/identity is ${text === undefined ? 'missing' : 'damaged'}`
  const made: Identity = {
    ...owner,
    format: IDENTITY_FORMAT,
    cluster: '',
    boot: 0,
    run: '0'.repeat(32),
    returns: 0,
    born: 0,
    home: 0,
    adopted: 0,
    doubt: { damage: 'lost', reason },
  }
  writeIdentity(disk, path, made)
  return made
}

/** The owner of the log, from the first readable segment header. */
function ownerOf(disk: Disk, path: string): Pick<Identity, 'nodeId' | 'incarnation'> | null {
  for (const name of disk.list(path)) {
    if (segmentNumber(name) === null) continue
    const read = readSegmentHeader(
      disk.open(`${path}/${name}`, 'read').read(0, SEGMENT_HEADER_BYTES),
    )
    if (read !== null && read !== 'version') return read.header
  }
  return null
}

/** A logger that collects warnings. */
function faultLogger(faults: string[]): Logger {
  const keep = (fields: LogFields, message: string): void => {
    faults.push(`${message} ${JSON.stringify(fields)}`)
  }
  const logger: Logger = {
    debug: () => undefined,
    info: () => undefined,
    warn: keep,
    error: keep,
    child: () => logger,
  }
  return logger
}
