// The values of flags, read by the same parsers as those of configuration files.

import { InvalidArgumentError, type Option } from 'commander'
import { readChoice, readInteger } from '../config/quantities.ts'

/** The result of a parser, for commander. */
export function flagValue<T>(value: T | Error): T {
  if (value instanceof Error) throw new InvalidArgumentError(`It ${value.message}.`)
  return value
}

export function wholeNumber(least: number, most: number): (text: string) => number {
  return text => {
    const value = flagValue(readInteger(text))
    if (value >= least && value <= most) return value
    throw new InvalidArgumentError(`It must be a whole number from ${least} to ${most}.`)
  }
}

/** Allows only `choices`, in any letter case. */
export function withChoices(option: Option, choices: readonly string[]): Option {
  return option.choices(choices).argParser(text => {
    const choice = readChoice(text, choices)
    if (!(choice instanceof Error)) return choice
    throw new InvalidArgumentError(`Allowed choices are ${choices.join(', ')}.`)
  })
}
