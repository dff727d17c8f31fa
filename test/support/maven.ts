// Builds Java programs with Maven. Even a build that changes nothing takes many seconds, so it is left out.

import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { homedir, tmpdir, userInfo } from 'node:os'
import { dirname, join } from 'node:path'
import { withLock } from './lock.ts'

/** The Java version in the poms. */
const JAVA_MIN = 25
const MAVEN = ['--quiet', '--batch-mode']
/** Time for a build on a busy machine, with downloads. */
const BUILD_MS_MAX = 300_000
/** Builds and tests end before the optimizing compiler pays off. */
export const JVM_FLAGS: readonly string[] = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
const ROOT = join(import.meta.dirname, '../..')
const PROJECT = ['pom.xml', 'src/**']
const LIBRARIES = ['clients/java/{*.xml,*/pom.xml,*/src/**}', 'proto/slotcast/v1/*.proto']
const INSTALLED = join(homedir(), '.m2/repository/io/slotcast')
/** Folders in it are named after what they are built from, so they never change under a running program. */
const HOME = join(tmpdir(), `slotcast-java-${userInfo().uid}`)
/** In a project's folder: the digest of what its jar was built from. */
const STAMP = 'target/sources.sha256'

function run(cwd: string, file: string, ...args: readonly string[]) {
  const env = { MAVEN_OPTS: JVM_FLAGS.join(' '), ...process.env }
  return spawnSync(file, args, { cwd, env, encoding: 'utf8', timeout: BUILD_MS_MAX })
}

function filesOf(folder: string, patterns: string[]): string[] {
  return globSync(patterns, { cwd: folder }).filter(name => statSync(join(folder, name)).isFile())
}

function digestOf(folder: string, patterns: string[], earlier = ''): string {
  const hash = createHash('sha256').update(earlier)
  for (const name of filesOf(folder, patterns).sort())
    hash.update(name).update(readFileSync(join(folder, name)))
  return hash.digest('hex').slice(0, 16)
}

function hasStamp(folder: string, digest: string): boolean {
  const stamp = join(folder, STAMP)
  return existsSync(stamp) && readFileSync(stamp, 'utf8') === digest
}

function make(folder: string, goal: string, digest: () => string): void {
  if (hasStamp(folder, digest())) return
  const stamp = join(folder, STAMP)
  rmSync(stamp, { force: true })
  const { status, error, stdout, stderr } = run(folder, 'mvn', ...MAVEN, goal)
  if (status !== 0) throw new Error(`mvn ${goal} in ${folder}: ${error ?? stdout + stderr}`)
  mkdirSync(dirname(stamp), { recursive: true })
  writeFileSync(stamp, digest())
}

/** Why nothing can be built here, or false. */
export function missingJava(): string | false {
  if (run(ROOT, 'javac', '--release', String(JAVA_MIN), '--version').status !== 0)
    return `there is no javac, or one that is older than ${JAVA_MIN}`
  return run(ROOT, 'sh', '-c', 'command -v mvn').status === 0 ? false : 'there is no mvn'
}

/** Why the project in a folder cannot be built, or false. */
export function missingMaven(folder: string): string | false {
  const missing = missingJava()
  if (missing || hasStamp(folder, digestOf(folder, PROJECT))) return missing
  const { status } = run(folder, 'mvn', ...MAVEN, 'dependency:resolve')
  return status === 0 ? false : 'mvn does not get what it needs'
}

/** Builds the jar of the project in a folder, unless it is up to date. @throws with the output of Maven if it fails */
export function buildMaven(folder: string): void {
  const digest = digestOf(folder, PROJECT)
  make(folder, 'package', () => digest)
}

/** Runs `mvn install` for clients/java, which lints it too. No other test replaces the libraries during `use`. */
export function installJavaLibraries(use?: () => void): void {
  mkdirSync(HOME, { recursive: true, mode: 0o700 })
  withLock(join(HOME, 'lock'), () => {
    const copy = join(HOME, `libraries-${digestOf(ROOT, LIBRARIES)}`)
    copyFiles(ROOT, LIBRARIES, copy)
    // Another checkout may have installed its own since.
    make(join(copy, 'clients/java'), 'install', () => digestOf(INSTALLED, ['**/*.{jar,pom}']))
    use?.()
  })
}

/** Merges folders into a project outside of the checkout, and builds it with the libraries. @returns its folder */
export function buildJavaProject(...folders: readonly string[]): string {
  const digest = folders.reduce(
    (all, each) => digestOf(each, PROJECT, all),
    digestOf(ROOT, LIBRARIES),
  )
  const project = join(HOME, `project-${digest}`)
  if (hasStamp(project, digest)) return project
  installJavaLibraries(() => {
    for (const folder of folders) copyFiles(folder, PROJECT, project)
    make(project, 'package', () => digest)
  })
  return project
}

function copyFiles(from: string, patterns: string[], to: string): void {
  for (const name of filesOf(from, patterns))
    cpSync(join(from, name), join(to, name), { force: false })
}
