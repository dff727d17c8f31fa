// `slotcast recover`: restores a cluster that cannot start by itself, from the directories of its stopped nodes.
//
// It does not change the directories. `apply` writes new ones, under a temporary name until all of them are
// durable, so it can be run again after an interruption.

import { rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { EXIT_REFUSED, OperationalError } from '../base/errors.ts'
import { inMiB } from '../base/readable.ts'
import { lockDataDir } from '../storage/data-dir.ts'
import { DiskError } from '../storage/disk.ts'
import { NodeDisk } from '../storage/node-disk.ts'
import { readingProcesses } from '../system/ports.ts'
import { BaseExtents } from './base-extents.ts'
import { readEntries } from './log-reader.ts'
import { lossesOf, printSurvey } from './report.ts'
import { openStopped, type StoppedDirectory } from './stopped-directory.ts'
import { type RecoverySurvey, type SkippedEntry, survey } from './survey.ts'
import { bytesNeeded, writeDirectories } from './writer.ts'

const disk = new NodeDisk()

export type ApplyFlags = {
  readonly out: string
  readonly acceptLoss?: boolean
  readonly skip?: SkippedEntry | null
  /** Drops all users, for a cluster into which nobody can log in any more. */
  readonly forgetUsers?: boolean
  /** The extents without a sound copy, whose entries are given up. */
  readonly forgetExtent?: readonly string[]
}

/** Prints one or more lines on standard output. */
type Say = (text: string) => void

/** `slotcast recover plan`. @returns the exit code */
export async function plan(paths: readonly string[], say: Say): Promise<number> {
  return withDirectories(paths, async directories => {
    const found = await survey(directories, null)
    const extents = await BaseExtents.of(found, directories)
    say(printSurvey(found, extents))
    return found.shards.every(({ isServed }) => isServed) && extents.lost.length === 0
      ? 0
      : EXIT_REFUSED
  })
}

/** `slotcast recover apply`. */
export async function apply(paths: readonly string[], flags: ApplyFlags, say: Say): Promise<void> {
  const out = resolve(flags.out)
  if (disk.exists(out)) {
    const text = `${out} exists: start the nodes with the directories in it, or name another one`
    throw new OperationalError('CONFIG', text)
  }
  const around = paths.find(path => out.startsWith(`${resolve(path)}/`))
  if (around !== undefined) {
    throw new OperationalError('CONFIG', `--out is inside ${around}: name a directory beside it`)
  }
  await withDirectories(paths, async directories => {
    const unlocks: (() => void)[] = []
    try {
      for (const { path } of directories) unlocks.push(lock(path))
      await write(directories, out, flags, say)
    } finally {
      for (const unlock of unlocks) unlock()
    }
  })
}

async function withDirectories<T>(
  paths: readonly string[],
  work: (directories: readonly StoppedDirectory[]) => Promise<T>,
): Promise<T> {
  const directories: StoppedDirectory[] = []
  try {
    for (const path of paths) directories.push(openStopped(resolve(path)))
    return await work(directories)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    throw new OperationalError(error.full ? 'DISK_FULL' : 'DISK', error.message, error)
  } finally {
    for (const directory of directories) directory.close()
  }
}

/**
 * Writes `node.pid`, so that no node of an earlier build starts at `path` either. On a read-only disk none can.
 *
 * @returns a function that unlocks it
 */
function lock(path: string): () => void {
  try {
    return lockDataDir(disk, path, readingProcesses).release
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    return () => undefined
  }
}

async function write(
  directories: readonly StoppedDirectory[],
  out: string,
  {
    skip = null,
    acceptLoss = false,
    forgetUsers = false,
    forgetExtent = [],
  }: Omit<ApplyFlags, 'out'>,
  say: Say,
): Promise<void> {
  const found = await survey(directories, skip)
  if (!acceptLoss && found.shards.some(({ isServed }) => !isServed)) {
    const text =
      'acknowledged writes may be lost: see `slotcast recover plan`, then pass --accept-loss'
    throw new OperationalError('CONFIG', text)
  }
  const skipped = skip === null ? null : await dataOf(found, skip)
  const extents = await BaseExtents.of(found, directories)
  extents.refuseUnless(forgetExtent)
  const losses = lossesOf(found, extents, skip)
  const report = printSurvey(found, extents)
  const unfinished = `${out}.unfinished`
  discard(unfinished)
  try {
    disk.makeDirectory(unfinished)
    refuseShortage(found, extents, unfinished)
    const earlier = found.meta.map.recovery?.losses ?? []
    const recovery = { at: new Date().toISOString(), losses: [...earlier, ...losses] }
    await writeDirectories(found, extents, unfinished, recovery, skip, forgetUsers, text =>
      say(`writing ${text}`),
    )
    writeFile(join(unfinished, 'recovery.txt'), Buffer.from(`${report}\n`))
    if (skip !== null && skipped !== null) {
      writeFile(join(unfinished, `skipped-${skip.shard}-${skip.index}.entry`), skipped)
    }
    disk.syncDirectory(unfinished)
    disk.rename(unfinished, out)
    disk.syncDirectory(dirname(out))
  } catch (error) {
    discard(unfinished)
    throw error
  }
  say(nextSteps(found, out, losses))
}

/** Finds the entry that is to be skipped, and the commands in it. */
async function dataOf(
  { shards }: RecoverySurvey,
  { shard, index }: SkippedEntry,
): Promise<Uint8Array> {
  const refuse = (text: string): never => {
    throw new OperationalError('CONFIG', `--skip ${shard}/${index}: ${text}`)
  }
  const finding = shards.find(each => each.shard === shard)
  const [best] = finding?.copies ?? []
  if (best === undefined) return refuse('no directory has that shard')
  const base = finding?.base ?? null
  if (base?.snapshot && base.snapshot.index >= index) {
    return refuse(`n${base.node} has applied that entry. Leave out --skip: all nodes get its state`)
  }
  if (index > best.last) return refuse(`the log ends at entry ${best.last}`)
  const [entry] = await readEntries(best.log, index, index + 1)
  return entry?.kind === 'normal' && entry.data.length > 0
    ? entry.data
    : refuse('that entry has no commands')
}

function refuseShortage(
  { meta, shards }: RecoverySurvey,
  extents: BaseExtents,
  directory: string,
): void {
  const needed = bytesNeeded(shards, extents, meta.map.nodes.size)
  const free = disk.freeBytes(directory)
  if (needed <= free) return
  const text = `the new directories need ${inMiB(needed, Math.ceil)}, there are ${inMiB(free, Math.ceil)} free: name another --out`
  throw new OperationalError('DISK_FULL', text)
}

function nextSteps({ meta }: RecoverySurvey, out: string, losses: readonly string[]): string {
  const { clusterId, nodes } = meta.map
  return [
    `The new cluster ${clusterId} is in ${out}.`,
    ...(losses.length === 0 ? ['Nothing is lost.'] : losses.map(loss => `  ${loss}`)),
    'For each node: move its old data directory aside, put the new one in its place, and start it.',
    ...[...nodes.values()].map(({ name }) => `  ${name}: ${join(out, name)}`),
    'When the cluster is healthy: slotcast ctl recovery acknowledge',
  ].join('\n')
}

function writeFile(path: string, bytes: Uint8Array): void {
  const file = disk.open(path, 'create')
  file.write(bytes, 0)
  file.sync()
  file.close()
}

function discard(path: string): void {
  try {
    rmSync(path, { recursive: true, force: true })
  } catch (error) {
    throw new DiskError(`remove ${path}: ${(error as Error).message}`, false, error)
  }
}
