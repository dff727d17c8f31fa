// Runs job-application.ts in a container of the Compose network and on the host, and keeps count of their jobs.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { GenericContainer, Wait } from 'testcontainers'
import { until } from '../support/until.ts'
import { ROOT } from './engine.ts'

const PROGRAM = join(import.meta.dirname, 'job-application.ts')
/** Two places, two protocols and three shards. */
const ROUTES = 12
const WAIT_MS = 60_000

/** The jobs of which `lines` say `word`. */
export function jobsIn(lines: readonly string[], word: 'added' | 'done'): Set<string> {
  return new Set(lines.flatMap(line => new RegExp(`\\b${word} (\\S+)`).exec(line)?.[1] ?? []))
}

export async function startApplications(network: string) {
  const lines: string[] = []
  const read = (input: NodeJS.ReadableStream) =>
    createInterface({ input }).on('line', line => lines.push(line))
  const container = await new GenericContainer('slotcast:local')
    .withNetworkMode(network)
    .withCopyFilesToContainer([{ source: PROGRAM, target: '/app/application.ts', mode: 0o644 }])
    // For ioredis. The client is that of the image.
    .withBindMounts([
      { source: realpathSync(join(ROOT, 'node_modules')), target: '/node_modules', mode: 'ro' },
    ])
    .withEntrypoint(['node', 'application.ts', 'container', 'node-1'])
    .withLogConsumer(read)
    .withWaitStrategy(Wait.forLogMessage(/added /))
    .start()
  const child = spawn(process.execPath, [
    '--conditions=slotcast-source',
    PROGRAM,
    'host',
    '127.0.0.1',
  ])
  read(child.stdout)
  read(child.stderr)
  const wait = (holds: () => boolean, what: () => string) =>
    until(holds, '', WAIT_MS, 100).catch(() =>
      assert.fail(
        [what(), ...new Set(lines.filter(line => !/^(added|done) /.test(line)))].join('\n'),
      ),
    )
  return {
    /** Waits until new jobs were added and done on every route. */
    async flow(when: string) {
      const from = lines.length
      const routes = () => {
        const recent = lines.slice(from)
        const jobs = [...jobsIn(recent, 'added').intersection(jobsIn(recent, 'done'))]
        // The first ones may have been on their way already.
        return [...Map.groupBy(jobs, job => job.replace(/\d+$/, ''))]
          .filter(([, own]) => own.length > 2)
          .map(([route]) => route)
      }
      await wait(
        () => routes().length === ROUTES,
        () => `${when}, jobs flow only on ${routes()}`,
      )
    },
    /** Stops the producers, and waits until all their jobs are done. @returns how many */
    async drain() {
      child.kill('SIGUSR2')
      await container.exec(['sh', '-c', 'kill -USR2 1'])
      await wait(
        () => lines.filter(line => line === 'stopped').length === 2,
        () => 'a producer hangs',
      )
      const added = jobsIn(lines, 'added')
      const lost = () => [...added.difference(jobsIn(lines, 'done'))]
      await wait(
        () => lost().length === 0,
        () => `lost: ${lost()}`,
      )
      return added.size
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await container.stop()
    },
  }
}
