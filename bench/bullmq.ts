// BullMQ as a load. It is installed on demand, with the packages of test/compat/frameworks.

import { pathToFileURL } from 'node:url'
import { programPath } from '../test/compat/frameworks/framework.ts'
import { installNodePackages } from '../test/compat/frameworks/node-frameworks.ts'
import { VALUE_BYTES } from './bench-context.ts'
import type { Drive } from './beside-redis.ts'
import type { Driven } from './contender.ts'

/** Calls of `add` in flight, and the concurrency of the worker. */
export const IN_FLIGHT = 50

type Load = { readonly port: number; readonly inFlight: number; readonly payload: string }
type Program = {
  add(load: Load, seconds: number): Promise<Driven>
  work(load: Load): Promise<Driven>
}

/**
 * `work` runs all jobs that `add` has added, however long that takes.
 * @throws when BullMQ cannot be installed
 */
export async function bullmqDrives(): Promise<{ readonly add: Drive; readonly work: Drive }> {
  const missing = await installNodePackages()
  if (missing) throw new Error(missing)
  const program: Program = await import(pathToFileURL(programPath('node/bullmq-load.mjs')).href)
  const loadOf = (port: number) => ({ port, inFlight: IN_FLIGHT, payload: 'x'.repeat(VALUE_BYTES) })
  return {
    add: (seconds, port) => program.add(loadOf(port), seconds),
    work: (_, port) => program.work(loadOf(port)),
  }
}
