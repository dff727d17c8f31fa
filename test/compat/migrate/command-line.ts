// Runs `slotcast migrate` against a cluster of the test.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { TestCluster } from '../../../src/testing/cluster.ts'
import { PROGRAM } from '../../support/program.ts'

export type Ended = {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
  /** Empty without `--json`. */
  // biome-ignore lint/suspicious/noExplicitAny: the tests assert its shape
  readonly json: any
}

export type Running = {
  readonly child: ChildProcess
  readonly ended: Promise<Ended>
  /** Standard error so far. */
  said(): string
}

export function migrate(cluster: TestCluster, args: readonly string[]): Running {
  const child = spawn(process.execPath, [
    PROGRAM,
    'migrate',
    ...args,
    '--address',
    cluster.seeds.join(),
  ])
  let stdout = ''
  let stderr = ''
  child.stdout.on('data', bytes => (stdout += bytes))
  child.stderr.on('data', bytes => (stderr += bytes))
  const ended = once(child, 'close').then(([code]): Ended => {
    return { code, stdout, stderr, json: stdout.startsWith('{') ? JSON.parse(stdout) : {} }
  })
  return { child, ended, said: () => stderr }
}
