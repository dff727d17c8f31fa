// The secrets of a node, given in an option or in a file: its password, its join tokens and the secret between nodes.

import { readFileSync } from 'node:fs'
import { UNDECODABLE } from '../base/text-encoding.ts'
import { type ConfigFindings, PASSWORD } from './findings.ts'
import { type SecretText, secretInFile, secretInText } from './secret-text.ts'
import type { Written } from './sources.ts'
import {
  type Environment,
  expanded,
  hasInvisible,
  isReference,
  trimmed,
  UnsetVariable,
  unquoted,
  variablesIn,
} from './written.ts'

/** As in transport/secret-lock.ts. */
const PEER_SECRET_LENGTH_MIN = 32
/** What other tools would have replaced. */
const PLACEHOLDER = /^(?:\$[A-Z_][A-Z\d_]*|\$\(.+\)|%\w+%|\{\{.+\}\}|SLOTCAST_\w+=.*)$/

/** Where a secret is read, and where its problems go. */
export type SecretPlace = {
  readonly key: string
  /** For messages: the option with its file, or its variable. */
  readonly name: string
  readonly environment: Environment
  readonly findings: ConfigFindings
}

/** Reads a secret that is the value of an option. */
export function secretOfOption(
  { text: written, isExact = false, isVariable, omitted }: Written & { readonly text: string },
  place: SecretPlace,
): SecretText {
  if (omitted !== undefined)
    place.findings.warnings.push(
      `${place.name}: YAML reads ${omitted}. If that belongs to the secret, put all of it in quotes`,
    )
  const plain = isExact ? exactly(written) : secretInText(written)
  // A shell has replaced the references in a variable already, so a `${` inside one is part of the secret.
  const refers = isVariable
    ? isReference(plain.text)
    : /\$\$\{/.test(written) || variablesIn(written).length > 0
  if (place.key === 'node.peer.secret') return peerSecretOf(written, refers, place)
  if (!refers) return examined(plain, place, isExact)
  let dropped = plain.dropped
  const text = expanded(plain.text, place.environment, value => {
    const secret = secretInText(value)
    dropped ??= secret.dropped
    return secret.text
  })
  if (text instanceof UnsetVariable) return withoutVariable(text, plain.text, written, place)
  const [variable] = variablesIn(written)
  if (variable === undefined) return { text, literal: written, dropped }
  if (text === '' && !/-\}$/.test(plain.text))
    return withoutVariable(new UnsetVariable(variable, 'is empty'), plain.text, written, place)
  return text === '' ? exactly('') : examined({ text, literal: written, dropped }, place, false)
}

/**
 * A secret that can be given itself or in a file.
 *
 * @param file its path; empty: there is none. The key of that option has `_file` at its end
 * @returns null: there is no secret, or a fault was found
 */
export function secretOf(
  given: SecretText,
  file: string,
  place: Omit<SecretPlace, 'name'>,
): SecretText | null {
  const { key, findings } = place
  if (file === '') return given.text === '' ? null : given
  if (given.text !== '') {
    findings.faults.push(`${key} and ${key}_file are both set`)
    return null
  }
  const name = `${key}_file ${file}`
  try {
    const secret = secretInFile(readFileSync(file))
    const isEmpty = secret.text === '' && /^[\r\n]*$/.test(secret.literal)
    if (!isEmpty && !secret.text.includes('\n')) return examined(secret, { ...place, name }, false)
    findings.faults.push(`${name} ${isEmpty ? 'is empty' : 'has more than one line'}`)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    findings.faults.push(code === 'EISDIR' ? `${name} is a directory` : `${key}_file: ${message}`)
  }
  return null
}

export function exactly(text: string): SecretText {
  return { text, literal: text, dropped: null }
}

/** Reports what was dropped from a secret, and what may be in it by accident. */
function examined(secret: SecretText, place: SecretPlace, isExact: boolean): SecretText {
  const { text, literal, dropped } = secret
  const { key, name, environment, findings } = place
  const doubt = (cause: string, cure: string): SecretText => {
    findings.doubts.push({ key, cause: `${name} ${cause}`, cure })
    return exactly(literal)
  }
  const warn = (what: string): unknown => findings.warnings.push(`${name} ${what}`)
  const inner = unquoted(text)
  if (inner === '') return doubt('is empty but for blanks or quotes', 'Fill it in, or leave it out')
  if (text.includes(UNDECODABLE))
    return doubt('is not valid UTF-8 (Latin-1 or UTF-16, perhaps)', 'Save it as UTF-8')
  const bare = /^\$([A-Za-z_]\w*)$/.exec(inner)?.[1] ?? ''
  if (/^\$\{.*\}$/.test(inner) || bare.startsWith('SLOTCAST_') || Object.hasOwn(environment, bare))
    return doubt(
      'is the name of a variable instead of its value, which is easy to guess',
      `Give the value itself, or write \${NAME} in a YAML file`,
    )
  if (dropped !== null && key === PASSWORD) {
    const advice = dropped.includes('space')
      ? '. To keep a space, put the password in quotes in YAML'
      : ''
    warn(`has ${dropped}, which is not taken as part of the password${advice}`)
  }
  if (PLACEHOLDER.test(text))
    warn('looks like a placeholder that was not replaced, and is used as it is')
  else if (isExact) return secret
  else if (inner !== text)
    warn('is in quotes, which count as part of it. Remove them unless that is meant')
  else if (hasInvisible(text)) warn('has an invisible character inside, which counts as part of it')
  return secret
}

function withoutVariable(
  { variable, message }: UnsetVariable,
  text: string,
  written: string,
  { key, name, findings }: SecretPlace,
): SecretText {
  // Otherwise the "name" is probably a part of a random secret.
  const isMeant = isReference(text) || /^[A-Z]+(?:_[A-Z\d]+)+$/.test(variable)
  findings.doubts.push({
    key,
    cause: `${name} ${isMeant ? message : `contains \${...}, and no such variable is set`}`,
    cure: 'Set the variable, or write $${ if the characters ${ are part of the secret',
  })
  // Anybody could guess such a token.
  return exactly(isMeant && key !== PASSWORD ? '' : written)
}

/** Running nodes may use a reference as their secret if it is long enough for one, so that is never replaced. */
function peerSecretOf(written: string, refers: boolean, place: SecretPlace): SecretText {
  const { key, name, environment, findings } = place
  const words = written.trim().split(/\s+/)
  const couldBeInUse = words.every(({ length }) => length >= PEER_SECRET_LENGTH_MIN)
  const text = refers && !couldBeInUse ? expanded(written, environment, trimmed) : written
  if (text instanceof Error) findings.faults.push(`${name} ${text.message}`)
  else if (trimmed(text) === '') findings.faults.push(`${name} is empty`)
  else if (refers && couldBeInUse)
    findings.doubts.push({
      key,
      cause: `${name} has a \${...} that is long enough to be the secret itself, so it is not replaced`,
      cure: 'Give the secret in node.peer.secret_file or SLOTCAST_NODE_PEER_SECRET',
    })
  else if (unquoted(trimmed(text)) !== trimmed(text))
    findings.warnings.push(`${name} is in quotes, which count as part of it on this node`)
  return exactly(text instanceof Error ? written : text)
}
