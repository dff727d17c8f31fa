// Builds Java programs with Maven.

import { execFileSync, spawnSync } from 'node:child_process'

/** The Java version in the poms. */
const JAVA_MIN = 17
const MAVEN = ['--quiet', '--batch-mode']
/** Time for a build on a busy machine, with downloads. */
const BUILD_MS_MAX = 300_000

/** Why the project in a folder cannot be built, or false. */
export function missingMaven(folder: string): string | false {
  const runs = (file: string, ...args: readonly string[]) =>
    spawnSync(file, args, { cwd: folder, timeout: BUILD_MS_MAX }).status === 0
  if (!runs('javac', '--release', String(JAVA_MIN), '--version'))
    return `there is no javac, or one that is older than ${JAVA_MIN}`
  if (!runs('mvn', '--version')) return 'there is no mvn'
  return runs('mvn', ...MAVEN, 'dependency:resolve') ? false : 'mvn does not get what it needs'
}

const built = new Set<string>()

/** Builds the jar of the project in a folder, once in this process. @throws with the output of Maven if it fails */
export function buildMaven(folder: string): void {
  if (built.has(folder)) return
  const options = { cwd: folder, stdio: 'pipe', encoding: 'utf8', timeout: BUILD_MS_MAX } as const
  execFileSync('mvn', [...MAVEN, 'package'], options)
  built.add(folder)
}
