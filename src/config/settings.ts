// Turns what the sources say into one typed value for each option. The last source that names an option wins.

import type { ConfigFindings } from './findings.ts'
import type { Option } from './option.ts'
import { readPath } from './paths.ts'
import { isAmbiguousNumber } from './quantities.ts'
import { exactly, secretOfOption } from './secret.ts'
import type { ConfigSource, Written } from './sources.ts'
import { OPTION_KEYS, OPTIONS, type OptionKey } from './table.ts'
import { defaultOf, type OptionValue, parseOption } from './values.ts'
import { type Environment, expanded, tidied, variablesIn } from './written.ts'

/** Values by key, with defaults filled in. */
export type Settings = { readonly [K in OptionKey]: OptionValue<K> }

/** What the values of all options are read with. */
export type ReadContext = { readonly environment: Environment; readonly findings: ConfigFindings }

/** A variable whose value no message may show. */
const SECRET_NAME = /PASS|PWD|SECRET|TOKEN|KEY|AUTH|CRED/i

export function settingsFrom(sources: readonly ConfigSource[], reading: ReadContext): Settings {
  const { faults } = reading.findings
  const settings: Record<string, unknown> = {}
  for (const key of OPTION_KEYS) {
    const option: Option = OPTIONS[key]
    settings[key] = defaultOf(option)
    const naming = sources.filter(({ values }) => values.has(key))
    for (const source of naming) {
      const written = source.values.get(key) as Written
      // A value that is overridden is still checked, unless that depends on the environment or the disk.
      const isPlain =
        option.kind !== 'secret' && option.kind !== 'path' && referredBy(written).length === 0
      if (source !== naming.at(-1) && !isPlain) continue
      const name = source.nameOf(key)
      const value = readValue(key, name, written, reading)
      if (value instanceof Error) faults.push(`${name} ${value.message}`)
      else settings[key] = value
    }
  }
  return settings as Settings
}

/** The variables that a value refers to. */
export function referredBy({ text }: Written): readonly string[] {
  return [text ?? []].flat().flatMap(variablesIn)
}

function readValue(key: OptionKey, name: string, written: Written, reading: ReadContext): unknown {
  const option: Option = OPTIONS[key]
  const { environment, findings } = reading
  const { text, isExact = false, number } = written
  if (text === '' && option.guards) return new Error('is empty')
  if (typeof text === 'string' && option.kind === 'secret')
    return text === ''
      ? exactly('')
      : secretOfOption({ ...written, text }, { key, name, ...reading })
  if (typeof text === 'string' && option.kind === 'path') {
    const path = readPath(
      text,
      environment,
      what => findings.warnings.push(`${name} ${what}`),
      isExact,
    )
    return path === '' && option.guards ? new Error('is empty') : path
  }
  if (text === null) return parseOption(option, null)
  // YAML also has numbers such as 1e6 and 0x10.
  const isYamlNumber = number !== undefined && 'range' in option && !isAmbiguousNumber(`${text}`)
  const items = [isYamlNumber ? `${number}` : text]
    .flat()
    .map(item => expanded(tidied(item), environment))
  const unset = items.find(item => item instanceof Error)
  if (unset !== undefined) return unset
  const value = parseOption(option, typeof text === 'string' ? `${items[0]}` : (items as string[]))
  const secret = referredBy(written).find(variable => SECRET_NAME.test(variable))
  return value instanceof Error && secret !== undefined
    ? new Error(`gets an invalid value from the variable ${secret}`)
    : value
}
