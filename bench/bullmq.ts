// BullMQ as a load. It is installed on demand, with the packages of test/compat/frameworks.

import { pathToFileURL } from 'node:url'
import { programPath } from '../test/compat/frameworks/framework.ts'
import { installNodePackages } from '../test/compat/frameworks/node-frameworks.ts'
import { VALUE_BYTES } from './bench-context.ts'
import type { Drive } from './beside-redis.ts'
import type { Driven } from './contender.ts'

/** Calls of `add` in flight, and the concurrency of the worker. */
export const IN_FLIGHT = 50
/** Jobs of one bulk call. */
export const BATCH_JOBS = 1_000
export const RESULT = { sent: true }

/** `tracked`: with a UUID as its id, and a result that is kept. `bulk`: added in one bulk call at a time. */
export type JobKind = 'plain' | 'tracked' | 'bulk'

type Load = Readonly<{
  port: number
  inFlight: number
  payload: string
  batch: number
  result: unknown
}>
type Program = {
  add(load: Load, seconds: number): Promise<Driven>
  work(load: Load): Promise<Driven>
}

/**
 * `work` runs all jobs that `add` has added, however long that takes.
 * @throws when BullMQ cannot be installed
 */
export async function bullmqDrives(
  kind: JobKind = 'plain',
): Promise<{ readonly add: Drive; readonly work: Drive }> {
  const missing = await installNodePackages()
  if (missing) throw new Error(missing)
  const program: Program = await import(pathToFileURL(programPath('node/bullmq-load.mjs')).href)
  const loadOf = (port: number): Load => ({
    port,
    inFlight: kind === 'bulk' ? 1 : IN_FLIGHT,
    payload: 'x'.repeat(VALUE_BYTES),
    batch: kind === 'bulk' ? BATCH_JOBS : 1,
    result: kind === 'tracked' ? RESULT : undefined,
  })
  return {
    add: (seconds, port) => program.add(loadOf(port), seconds),
    work: (_, port) => program.work(loadOf(port)),
  }
}
