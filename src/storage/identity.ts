// The file `identity` of a data directory. It has one fact per line:
//
//   slotcast data directory
//   format 2
//   node 2
//   incarnation 3f0c...        random id of the directory, 32 hex digits
//   cluster 9a41...            fingerprint of the settings that all nodes must agree on
//   boot 7                     number of starts on this directory, the current one included
//   run 51b7...                random id of the current start, 32 hex digits
//   returns 0                  how often the node was readmitted with an empty directory
//   born 1797527683583553      when this file was made, in us since 1970; 0: the file system does not tell
//   home 1797527683583021      when the directory `wal` was made; 0 or absent: not known
//   adopted 0                  copied segments that were made until then are accounted for
//   doubt old why              damage of all shards that the log does not contain yet; usually absent
//   checksum 1a2b3c4d          crc32c of everything before this line
//
// It is replaced at each start, before a peer hears of the node. So if a peer knows a higher `boot`, this
// directory is an old state of itself. If the file was made at another time than `born`, it is a copy. A copy
// that consists of hard links has the same files, but another directory: `home` shows that. Format 1 ends
// after `cluster`. Format 3 has the lines of format 2. A directory gets it when its cluster leaves level 1, so that
// builds that know no levels refuse it.

import { crc32c } from '../base/crc32c.ts'
import type { RunMark } from '../base/run-mark.ts'
import type { NodeId } from '../base/types.ts'
import type { Disk } from './disk.ts'
import { type Damage, isDamage } from './shard-state.ts'

export const IDENTITY_FORMAT = 2
export const LEVELS_FORMAT = 3
const TITLE = 'slotcast data directory'

/** Damage of all shards of a node, including those that its log does not name. */
export type Doubt = { readonly damage: Damage; readonly reason: string }

export type Identity = RunMark & {
  readonly format: number
  readonly nodeId: NodeId
  /** Fingerprint of the settings that all nodes must agree on. */
  readonly cluster: string
  /** When the file was made, in us since 1970. 0: not known. */
  readonly born: number
  /** When the directory `wal` was made, in us since 1970. 0: not known. */
  readonly home: number
  /** Copied segments that were made until then, in us since 1970, do not make the log suspicious again. */
  readonly adopted: number
  /** Damage that the log does not contain yet for each shard. Null: there is none. */
  readonly doubt: Doubt | null
}

/** Replaces the identity file in one step, durably. */
export function writeIdentity(
  disk: Disk,
  directory: string,
  identity: Omit<Identity, 'born' | 'home'>,
): void {
  const path = `${directory}/identity`
  if (disk.exists(`${path}.tmp`)) disk.remove(`${path}.tmp`)
  const file = disk.open(`${path}.tmp`, 'create')
  const births = { born: file.born(), home: disk.born(`${directory}/wal`) }
  file.write(Buffer.from(formatIdentity({ ...identity, ...births })), 0)
  file.sync()
  file.close()
  disk.rename(`${path}.tmp`, path)
  disk.syncDirectory(directory)
}

/** Whether `directory` is a copy of the one that `identity` was written for. */
export function isCopied(disk: Disk, directory: string, identity: Identity): boolean {
  const file = disk.open(`${directory}/identity`, 'read')
  const born = file.born()
  file.close()
  const { home } = identity
  return isAnotherBirth(identity.born, born) || isAnotherBirth(home, disk.born(`${directory}/wal`))
}

/**
 * Whether both creation times are known and differ.
 *
 * @param noted the time in the file's content
 * @param found the time that the file system tells
 */
export function isAnotherBirth(noted: number, found: number): boolean {
  return noted !== 0 && found !== 0 && noted !== found
}

export function formatIdentity(identity: Identity): string {
  const { format, nodeId, incarnation, cluster, boot, run, returns } = identity
  const { born, home, adopted, doubt } = identity
  const lines = [
    TITLE,
    `format ${format}`,
    `node ${nodeId}`,
    `incarnation ${incarnation}`,
    `cluster ${cluster}`,
    `boot ${boot}`,
    `run ${run}`,
    `returns ${returns}`,
    `born ${born}`,
    `home ${home}`,
    `adopted ${adopted}`,
  ]
  if (doubt !== null) lines.push(`doubt ${doubt.damage} ${doubt.reason}`)
  const body = `${lines.join('\n')}\n`
  return `${body}checksum ${checksumOf(body)}\n`
}

const HEAD =
  /^slotcast data directory\nformat (\d+)\nnode (\d+)\nincarnation ([0-9a-f]{32})\ncluster (.*)\n/
const TAIL =
  /^boot (\d+)\nrun ([0-9a-f]{32})\nreturns (\d+)\nborn (\d+)\n(?:home (\d+)\n)?adopted (\d+)\n(?:doubt (\w+) (.*)\n)?$/

/** Null: the text is no identity, or is corrupt. If the format is not known, only the first lines are read. */
export function parseIdentity(text: string): Identity | null {
  const split = text.lastIndexOf('checksum ')
  const body = text.slice(0, Math.max(0, split))
  if (text.slice(split) !== `checksum ${checksumOf(body)}\n`) return null
  const head = HEAD.exec(body)
  if (head === null) return null
  const [whole, format, nodeId, incarnation = '', cluster = ''] = head
  const fields = { format: Number(format), nodeId: Number(nodeId), incarnation, cluster }
  if (fields.format !== IDENTITY_FORMAT && fields.format !== LEVELS_FORMAT)
    return { ...fields, boot: 0, run: '', returns: 0, born: 0, home: 0, adopted: 0, doubt: null }
  const tail = TAIL.exec(body.slice(whole.length))
  if (tail === null) return null
  const [, boot, run = '', returns, born, home = '0', adopted, damage, reason = ''] = tail
  return {
    ...fields,
    boot: Number(boot),
    run,
    returns: Number(returns),
    born: Number(born),
    home: Number(home),
    adopted: Number(adopted),
    doubt: damage !== undefined && isDamage(damage) ? { damage, reason } : null,
  }
}

function checksumOf(text: string): string {
  return crc32c(Buffer.from(text)).toString(16).padStart(8, '0')
}
