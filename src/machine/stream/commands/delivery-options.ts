// What the commands with settings share: their level, and the parsing of numbers.

import type { Argv } from '../../../base/argv.ts'
import { NOT_UPGRADED } from '../../../base/error-texts.ts'
import { DELIVERY_LEVEL } from '../../../base/level.ts'
import type { ApplyContext } from '../../command.ts'
import { parseInteger } from '../../integers.ts'
import { type ErrorReply, fail, notInteger } from '../../replies/reply.ts'

export const notUpgraded = fail(NOT_UPGRADED.text())

/** Whether all replicas know settings. If not, a command must do what the builds before did with its words. */
export function isUpgraded({ level }: ApplyContext): boolean {
  return level >= DELIVERY_LEVEL
}

/** Word i as a number from `min` to `max`. @param name of the option, for the error */
export function parseBetween(
  argv: Argv,
  i: number,
  name: string,
  min: number,
  max: number,
): number | ErrorReply {
  const value = parseInteger(argv, i)
  if (value === null) return notInteger
  return value < min || value > max
    ? fail(`ERR ${name} must be between ${min} and ${max}`)
    : Number(value)
}
