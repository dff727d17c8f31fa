// Earlier builds of this project, from git. They run with the packages of this build.
//
// After a release, add it to RELEASES, and record its names with test/golden/released/write.ts.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Level } from '../../src/base/level.ts'

export type Build = {
  readonly name: string
  readonly commit: string
  /** The highest cluster version that it knows. */
  readonly level: Level
}

/** Its nodes cannot connect to later ones. */
export const RELEASE_0_1: Build = { name: '0.1', commit: 'e8b5b7b', level: 1 }
/** Its nodes speak the older protocol to each other, and it reads settings byte for byte. */
export const RELEASE_0_2: Build = { name: '0.2', commit: '3a69e18f', level: 6 }
/** The first with backups, and with clients in Python and Go. */
export const RELEASE_0_3: Build = { name: '0.3', commit: '246fb63e', level: 9 }
/** The first with JobService, partitions and the library for Java. */
export const RELEASE_0_4: Build = { name: '0.4', commit: '7fba833f', level: 14 }
/** The first with batches, series and the outbox. */
export const RELEASE_0_5: Build = { name: '0.5', commit: '5dee8361', level: 15 }
/** The first with tenants, steps and children. */
export const RELEASE_0_6: Build = { name: '0.6', commit: '8d253776', level: 16 }

/** Oldest first. */
export const RELEASES: readonly Build[] = [
  RELEASE_0_1,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
]
export const LAST_RELEASE = RELEASES.at(-1) as Build

/** They write the cluster versions between those of the releases. */
export const UNRELEASED: readonly Build[] = Object.entries({
  '7ff4cc4a': 2,
  cf41baa7: 3,
  '381b5252': 5,
  a0c1e7f5: 7,
  '1d1a8862': 8,
  '98340935': 10,
  b60eccaf: 11,
  '91a785e3': 12,
  '9f7cbb9d': 13,
}).map(([commit, level]) => ({ name: commit, commit, level }))

/** Why tests of two builds are skipped where `earlierBuild` finds none. */
export const NO_EARLIER_BUILD = 'the history of git has no earlier build'

const ROOT = join(import.meta.dirname, '../..')
/** The program and its clients, and programs that use those. */
const PATHS = [
  ...['package.json', 'bin', 'src', 'proto', 'clients'],
  ...['examples', 'test/compat/grpc-clients'],
]

function git(...args: string[]): string {
  return execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe' }).trim()
}

export function releasesFrom(first: Build): readonly Build[] {
  return RELEASES.slice(RELEASES.indexOf(first))
}

/** The last release, or the commit that SLOTCAST_EARLIER_BUILD names, such as `HEAD~1`. */
function chosenCommit(): string {
  const { SLOTCAST_EARLIER_BUILD: named } = process.env
  return named ? git('rev-parse', '--verify', `${named}^{commit}`) : LAST_RELEASE.commit
}

/** @returns the directory with its `src`. Null: this is no clone, or a shallow one */
export function earlierBuild(build?: Build): string | null {
  const commit = build?.commit ?? chosenCommit()
  if (spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT }).status !== 0) return null
  // Below the project, so that imports find its packages.
  const parent = join(ROOT, '.tmp/builds')
  const directory = join(parent, commit)
  if (existsSync(directory)) return directory
  mkdirSync(parent, { recursive: true })
  const unpacked = mkdtempSync(join(parent, 'unpacked-'))
  const archive = `${unpacked}.tar`
  try {
    const paths = git('ls-tree', '--name-only', commit, ...PATHS).split('\n')
    git('archive', '--output', archive, commit, ...paths)
    execFileSync('tar', ['-xf', archive, '-C', unpacked])
    renameSync(unpacked, directory)
  } catch (error) {
    // Another test may have been faster.
    if (!existsSync(directory)) throw error
  } finally {
    for (const path of [archive, unpacked]) rmSync(path, { recursive: true, force: true })
  }
  return directory
}

/** The program of the build in `directory`: compiled where the build can do that, which halves the cost of a start. */
export function programIn(directory: string): string {
  const start = join(directory, 'bin/start.mjs')
  if (!existsSync(start)) return join(directory, 'src/main.ts')
  // Or all nodes of a cluster would compile it at once.
  if (!existsSync(join(directory, 'dist'))) execFileSync(process.execPath, [start, '--version'])
  return start
}
