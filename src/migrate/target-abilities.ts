// What a migration may do in the target apart from the load: its cluster version, and the user's other rights.

import type { Level } from '../base/level.ts'
import { escapeHidden } from '../base/readable.ts'
import { ReplyError } from '../client/errors.ts'
import type { Executor } from '../client/executor.ts'
import { levelOf, send } from '../load/target.ts'

/** A denial comes at once, while the client repeats a command that gets LOADING. */
const PROBE_MS = 2_000

export type TargetAbilities = {
  readonly level: Level
  /** Why the user may not read keys, or load functions; null: they may. */
  readonly readDenial: string | null
  readonly functionDenial: string | null
}

/** Changes nothing: both commands are malformed, which a node finds only after it has checked the rights. */
export async function abilitiesOf(target: Executor): Promise<TargetAbilities> {
  const denialOf = (args: readonly string[], key: string | null): Promise<string | null> =>
    send(target, args, key, PROBE_MS).then(
      () => null,
      (error: unknown) =>
        error instanceof ReplyError && error.code === 'NOPERM' ? escapeHidden(error.message) : null,
    )
  return {
    level: await levelOf(target),
    readDenial: await denialOf(['LRANGE', 'probe', '', ''], 'probe'),
    functionDenial: await denialOf(['FUNCTION', 'LOAD', ''], null),
  }
}
