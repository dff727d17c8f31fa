// An earlier build of this project, from git, for tests that run two builds in one cluster.
//
// It is the last one that did not know the highest level: the parent of the commit that added that level's line.
// SLOTCAST_EARLIER_BUILD names another commit, such as `HEAD~1` or a tag. It runs with the packages of this build.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { LEVELS } from '../../src/base/level.ts'

const ROOT = join(import.meta.dirname, '../..')
const LEVEL_FILE = 'src/base/level.ts'

function git(...args: string[]): string {
  return execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe' }).trim()
}

/** The highest level that `commit` knows. */
function levelOf(commit: string): number {
  if (git('ls-tree', commit, LEVEL_FILE) === '') return 1
  const features = /LEVEL_FEATURES.*\[\n([\s\S]*?)\n\]/.exec(git('show', `${commit}:${LEVEL_FILE}`))
  if (features === null) throw new Error(`${commit} has no list of levels`)
  return (features[1] as string).split('\n').filter(line => line.endsWith(',')).length
}

function findCommit(wanted: string | undefined): string | null {
  if (wanted !== undefined)
    return spawnSync('git', ['cat-file', '-e', wanted], { cwd: ROOT }).status === 0 ? wanted : null
  const { SLOTCAST_EARLIER_BUILD: named } = process.env
  if (named) return git('rev-parse', '--verify', `${named}^{commit}`)
  if (!existsSync(join(ROOT, '.git'))) return null
  const parents = git('log', '--format=%P', '--', LEVEL_FILE).split(/\s+/).filter(Boolean)
  return [git('rev-parse', 'HEAD'), ...parents].find(each => levelOf(each) < LEVELS.max) ?? null
}

/** It knew no cluster versions. Its data and its users' programs keep working. */
export const FIRST_RELEASE = 'e8b5b7b'
/** Clusters of this build can be upgraded node by node. */
export const LAST_RELEASE = '3a69e18f'

/** Why tests of two builds are skipped where `earlierBuild` finds none. */
export const NO_EARLIER_BUILD = 'the history of git has no earlier build'

/**
 * @param wanted a commit, for a test of what only that build does
 * @returns the directory with its `src`. Null: this is no clone, or a shallow one
 */
export function earlierBuild(wanted?: string): string | null {
  const commit = findCommit(wanted)
  if (commit === null) return null
  // Below the project, so that imports find its packages.
  const parent = join(ROOT, '.tmp')
  const directory = join(parent, `build-${commit}`)
  if (existsSync(directory)) return directory
  mkdirSync(parent, { recursive: true })
  const unpacked = mkdtempSync(join(parent, 'unpacked-'))
  const archive = `${unpacked}.tar`
  try {
    git('archive', '--output', archive, commit, 'src', 'package.json')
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
