// Sends a command for a reader, which has no deadline and outlasts a cluster that is away.

import { setTimeout as sleep } from 'node:timers/promises'
import { InDoubtError, SlotcastError } from './errors.ts'
import type { ExecuteOptions, Executor } from './executor.ts'
import type { Word } from './session/call.ts'
import type { Value } from './session/value.ts'

const REST_MS = 100

/** Repeats a command for as long as its error may pass. The command must be safe to repeat. */
export async function persist(
  executor: Executor,
  args: Word[],
  options: ExecuteOptions,
): Promise<Value> {
  for (;;) {
    try {
      return await executor.execute(args, options)
    } catch (error) {
      const passes =
        error instanceof InDoubtError || (error instanceof SlotcastError && error.retryable)
      if (!passes) throw error
      await sleep(REST_MS)
    }
  }
}
