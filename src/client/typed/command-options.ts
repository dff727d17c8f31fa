// The options of the typed methods, by the command that they send. A method passes its options on with its command, so
// one place can warn of unknown ones.

import type { ExecuteOptions } from '../executor.ts'
import { OptionNames } from '../option-names.ts'
import type { Word } from '../session/call.ts'
import type { AppendOptions } from './append-options.ts'

const EXECUTE = { deadlineMs: true, signal: true, as: true, key: true, marked: true } as const
const APPEND: Record<keyof AppendOptions | 'acks', true> = {
  ...{ deadlineMs: true, signal: true, id: true, maxLength: true, dedupe: true },
  ...{ ttlMs: true, delayMs: true, at: true, every: true, acks: true },
}
const OWN: Readonly<Record<string, readonly string[]>> = {
  PUBLISH: ['sharded'],
  SET: ['expireMs', 'only'],
  XADD: Object.keys(APPEND),
  XAUTOCLAIM: ['count'],
  XGROUP: ['reset', 'createFrom', 'count'],
  XINFO: ['count', 'after'],
  XPENDING: ['count', 'minIdleMs'],
  XRANGE: ['count', 'after'],
  XREADGROUP: ['count'],
  XREVRANGE: ['count'],
}
const OF_ANY_COMMAND = new OptionNames<ExecuteOptions>('a call', EXECUTE)
const BY_COMMAND = new Map<unknown, OptionNames<ExecuteOptions>>(
  Object.entries(OWN).map(([command, names]) => {
    const own = Object.fromEntries(names.map(name => [name, true]))
    return [command, new OptionNames<ExecuteOptions>(command, { ...own, ...EXECUTE })]
  }),
)

export function warnOfUnknownOptions(command: Word | undefined, options: ExecuteOptions): void {
  const names = BY_COMMAND.get(command) ?? OF_ANY_COMMAND
  names.warn(options)
}
