// Builds Java programs with Maven. Even a build that changes nothing takes many seconds, so it is left out.

import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** The Java version in the poms. */
const JAVA_MIN = 17
const MAVEN = ['--quiet', '--batch-mode']
/** Time for a build on a busy machine, with downloads. */
const BUILD_MS_MAX = 300_000
/** A build ends before the optimizing compiler pays off. */
const JVM_FLAGS = '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
const PROTO = join(import.meta.dirname, '../../proto')
/** In a project's folder: the digest of what its jar was built from. */
const STAMP = 'target/sources.sha256'

function optionsIn(cwd: string) {
  const env = { MAVEN_OPTS: JVM_FLAGS, ...process.env }
  return { cwd, env, stdio: 'pipe', encoding: 'utf8', timeout: BUILD_MS_MAX } as const
}

function digestOfSources(folder: string): string {
  const sources = [
    ...globSync(['pom.xml', 'src/**'], { cwd: folder }).map(name => resolve(folder, name)),
    ...globSync('**/*.proto', { cwd: PROTO }).map(name => join(PROTO, name)),
  ]
  const hash = createHash('sha256')
  for (const path of sources.sort())
    if (statSync(path).isFile()) hash.update(path).update(readFileSync(path))
  return hash.digest('hex')
}

function isBuilt(folder: string): boolean {
  const stamp = join(folder, STAMP)
  return existsSync(stamp) && readFileSync(stamp, 'utf8') === digestOfSources(folder)
}

/** Why the project in a folder cannot be built, or false. */
export function missingMaven(folder: string): string | false {
  const runs = (file: string, ...args: readonly string[]) =>
    spawnSync(file, args, optionsIn(folder)).status === 0
  if (!runs('javac', '--release', String(JAVA_MIN), '--version'))
    return `there is no javac, or one that is older than ${JAVA_MIN}`
  if (isBuilt(folder)) return false
  if (!runs('mvn', '--version')) return 'there is no mvn'
  return runs('mvn', ...MAVEN, 'dependency:resolve') ? false : 'mvn does not get what it needs'
}

/** Builds the jar of the project in a folder, unless it is up to date. @throws with the output of Maven if it fails */
export function buildMaven(folder: string): void {
  if (isBuilt(folder)) return
  const digest = digestOfSources(folder)
  rmSync(join(folder, STAMP), { force: true })
  execFileSync('mvn', [...MAVEN, 'package'], optionsIn(folder))
  writeFileSync(join(folder, STAMP), digest)
}
