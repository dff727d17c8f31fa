// Where settings come from, and the environment as one such source. yaml-source.ts has the other.

import { environmentName, OPTION_KEYS, type OptionKey } from './table.ts'
import type { Environment } from './written.ts'

/** A value as it is written, before anything is trimmed or replaced. */
export type Written = {
  /** Null: a key without a value. */
  readonly text: string | readonly string[] | null
  /** The text stands in quotes in YAML, so its blanks are meant. */
  readonly isExact?: boolean
  /** The text is the value of an environment variable. */
  readonly isVariable?: boolean
  /** The part that YAML reads as syntax, for a warning: `its first word as a tag`. */
  readonly omitted?: string
  /** What YAML makes of it, if that is a number. */
  readonly number?: number
}

export type ConfigSource = {
  readonly values: ReadonlyMap<OptionKey, Written>
  /** Names `key` in a message: with its file, or as an environment variable. */
  nameOf(key: OptionKey): string
}

/** Reads the variables that are named after options. */
export function readEnvironment(environment: Environment): ConfigSource {
  const values = new Map<OptionKey, Written>()
  for (const key of OPTION_KEYS) {
    const text = environment[environmentName(key)]
    if (text !== undefined) values.set(key, { text, isVariable: true })
  }
  return { values, nameOf: environmentName }
}
