// Text as people write it in files, variables and flags: blanks and quotes around it, and `${VARIABLE}` in it.

export type Environment = Readonly<Record<string, string | undefined>>

/** `\s` includes no-break spaces and the byte order mark. The others have no width. */
const BLANKS_AT_ENDS = /^[\s\u200b-\u200f\u2060]+|[\s\u200b-\u200f\u2060]+$/g
const QUOTED = /^(?:"([^"]*)"|'([^']*)'|[“„«»]([^“”]*)[”“»«]|[‘‚]([^‘’]*)[’‘])$/
/** The escape `$${`, or `${NAME}` with an optional `:-default`, `-default` or `:?message`, as in a shell. */
const REFERENCE = /\$\$\{|\$\{([A-Za-z_]\w*)(?:(:?[-?])([^}]*))?\}/g
const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}]|(?! )\p{Zs}/gu
const SHOWN_MAX = 200

export function trimmed(text: string): string {
  return text.replace(BLANKS_AT_ENDS, '')
}

/** `text` without a pair of quotes around it, as `docker --env-file` and word processors leave them. */
export function unquoted(text: string): string {
  return QUOTED.exec(text)?.slice(1).join('') ?? text
}

/** `text` without blanks and quotes around it. */
export function tidied(text: string): string {
  return trimmed(unquoted(trimmed(text)))
}

/** The names of the variables that `text` refers to. */
export function variablesIn(text: string): readonly string[] {
  return [...text.matchAll(REFERENCE)].flatMap(([, name]) => name ?? [])
}

/** Whether `text` is one reference and nothing else. */
export function isReference(text: string): boolean {
  return text.match(REFERENCE)?.[0] === text && text !== '$${'
}

/** A reference that has no value. The message follows the name of the option. */
export class UnsetVariable extends Error {
  readonly variable: string

  constructor(variable: string, state = 'is not set') {
    super(`refers to the variable ${variable}, which ${state}`)
    this.variable = variable
  }
}

/** Replaces each reference with its value. @param clean is applied to the value of each variable */
export function expanded(
  text: string,
  environment: Environment,
  clean: (value: string) => string = tidied,
): string | UnsetVariable {
  let unset: UnsetVariable | undefined
  const result = text.replace(REFERENCE, (_, name?: string, operator = '', other = '') => {
    if (name === undefined) return '${'
    const given = Object.hasOwn(environment, name) ? environment[name] : undefined
    const value = given === undefined ? undefined : clean(given)
    if (value !== undefined && (value !== '' || !operator.startsWith(':'))) return value
    if (operator.endsWith('-') && !other.includes('${')) return other
    const state = operator.endsWith('-')
      ? 'is not set, and a default cannot refer to another one'
      : undefined
    unset ??= new UnsetVariable(name, state ?? (value === '' ? 'is empty' : undefined))
    return ''
  })
  return unset ?? result
}

/** The text that `expanded` turns into `text`. */
export function escaped(text: string): string {
  return text.replaceAll('${', () => '$${')
}

export function hasInvisible(text: string): boolean {
  return text.search(INVISIBLE) >= 0
}

/** `text` for a message: in quotes, with invisible characters spelled out, and without the login of a URL. */
export function quoted(text: string): string {
  const shown = text.replace(/[^\s/]*:[^\s/]*@|(?<=\/\/).*@/g, '...@')
  const json = JSON.stringify(shown.length > SHOWN_MAX ? `${shown.slice(0, SHOWN_MAX)}...` : shown)
  const spelled = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  return json.replace(INVISIBLE, found => found.split('').map(spelled).join(''))
}
