// Whether there is a container engine, which compose it has, and the image of this checkout.

import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

export const ROOT = join(import.meta.dirname, '../..')
const TAG = 'slotcast:testcontainers'

function answers(command: string, ...args: string[]): boolean {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0
}

/** False, or why tests that need an engine are skipped. */
export const noEngine: string | false = answers('docker', 'version')
  ? false
  : 'no container engine answers'

/** `docker compose` (v2) or `docker-compose` (v1), or null. */
export const composeCommand: readonly string[] | null = answers('docker', 'compose', 'version')
  ? ['docker', 'compose']
  : answers('docker-compose', 'version')
    ? ['docker-compose']
    : null

export async function runDocker(...args: string[]): Promise<string> {
  return (await promisify(execFile)('docker', args)).stdout
}

/**
 * Builds with the command line, as compose does, so that all test files share the cached layers.
 * @returns the image's ID, since a build in another checkout may take over the tag
 */
export async function buildImage(): Promise<string> {
  const args = ['build', '--quiet', '--file', 'cluster/Dockerfile', '--tag', TAG, '.']
  const { stdout } = await promisify(execFile)('docker', args, { cwd: ROOT })
  return stdout.trim().replace('sha256:', '')
}
