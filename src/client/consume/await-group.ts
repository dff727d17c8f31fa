// Waits until a consumer's group exists in a stream. A Consume call does not confirm that, so a command finds it out.

import { ReplyError } from '../errors.ts'
import type { Executor } from '../executor.ts'
import { persist } from '../persist.ts'
import type { ConsumePlan } from './options.ts'

/** No pending entry follows this ID, so a read from it only checks the group. */
const LAST_ID = '18446744073709551615-18446744073709551613'

export async function awaitGroup(
  executor: Executor,
  key: Buffer,
  { group, consumer, createFrom }: ConsumePlan['open'],
  signal: AbortSignal,
): Promise<void> {
  const args =
    createFrom === undefined
      ? ['XREADGROUP', 'GROUP', group, consumer, 'STREAMS', key, LAST_ID]
      : ['XGROUP', 'CREATE', key, group, createFrom, 'MKSTREAM']
  try {
    await persist(executor, args, { signal })
  } catch (error) {
    if (!(error instanceof ReplyError && error.code === 'BUSYGROUP')) throw error
  }
}
