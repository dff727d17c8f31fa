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

/** @param cluster null: no flag names the target */
export function migrate(
  cluster: TestCluster | null,
  args: readonly string[],
  env = process.env,
): Running {
  const child = spawn(
    process.execPath,
    [PROGRAM, 'migrate', ...args, ...(cluster === null ? [] : ['--address', cluster.seeds.join()])],
    { env },
  )
  let stdout = ''
  let stderr = ''
  child.stdout.on('data', bytes => (stdout += bytes))
  child.stderr.on('data', bytes => (stderr += bytes))
  const ended = once(child, 'close').then(([code]): Ended => {
    return { code, stdout, stderr, json: stdout.startsWith('{') ? JSON.parse(stdout) : {} }
  })
  return { child, ended, said: () => stderr }
}
