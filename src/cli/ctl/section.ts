// How the commands of `slotcast ctl` are declared. Their code is loaded only when one of them runs.

import type { ControlCommand } from './flags.ts'

/** @param parse a list: the only values that are allowed */
export type Flag = readonly [
  words: string,
  text: string,
  parse?: ((text: string) => unknown) | readonly string[],
]

/** Commands whose code is in one module. */
export type Section = {
  /** @returns the commands by name */
  load(): Promise<Readonly<Record<string, ControlCommand>>>
  /** The first line of `text` is the summary. */
  readonly rows: readonly (readonly [args: string, text: string, ...flags: Flag[]])[]
}
