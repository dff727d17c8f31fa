// The table of a job's options, as source text, from the notes on the fields of `NewJob` in job.proto.

import { readFileSync } from 'node:fs'

type Kind = 'text' | 'duration' | 'flag'
type Row = {
  readonly name: string
  readonly key: string
  readonly field: string
  readonly kind: Kind
  readonly needs: string | null
  readonly since: number
  readonly comment: string
}

const KINDS: Readonly<Record<string, Kind>> = {
  string: 'text',
  'google.protobuf.Duration': 'duration',
  bool: 'flag',
}
const TYPES: Readonly<Record<Kind, string>> = {
  text: 'string',
  duration: 'number',
  flag: 'boolean',
}
/** The entry has these fields of `NewJob` in another form, so each library encodes them by hand. */
const HAND_WRITTEN = ['data', 'delay', 'at', 'every', 'skip_if_waiting', 'fields']

const FIELD = /((?:^ *\/\/.*\n)*)^ *(?:\w+ )?([\w.]+) (\w+) = \d+;(.*)$/gm
const NOTE = /^ \/\/ Entry field: (@?[\w-]+)\. Since: (\d+)\.(?: Needs: (\w+)\.)?$/

/** @throws Error if a field has no valid note, because the libraries would silently lack its option */
export function optionsIn(proto: string): Row[] {
  const message = /^message NewJob \{\n(.*?)^\}/ms.exec(proto)?.[1] ?? ''
  const rows = [...message.matchAll(FIELD)].flatMap(
    ([, above = '', type = '', name = '', note]) => {
      if (HAND_WRITTEN.includes(name)) return []
      const [, field, since, needs = null] = NOTE.exec(note ?? '') ?? []
      const kind = KINDS[type]
      if (field === undefined)
        throw new Error(`NewJob.${name} needs a note such as: // Entry field: NAME. Since: 16.`)
      if (kind === undefined)
        throw new Error(
          `NewJob.${name} must have one of the types ${Object.keys(KINDS).join(', ')}`,
        )
      const camel = name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
      const key = kind === 'duration' ? `${camel}Ms` : camel
      const comment = above.replace(/\s*\/\/\s*/g, ' ').trim()
      return { name, key, field, kind, needs, since: Number(since), comment }
    },
  )
  return rows.map(row => {
    if (row.needs === null) return row
    const needed = rows.find(({ name }) => name === row.needs)
    if (needed === undefined)
      throw new Error(`NewJob.${row.name} needs ${row.needs}, which is no option`)
    return { ...row, needs: needed.key }
  })
}

/** The broker adds `@from` and `@first` in a backlog, `@parent` to a child, and `@origin` to a job that moves. */
export function ownFieldsOf(rows: readonly Row[]): string[] {
  return [
    'data',
    ...rows.map(({ field }) => field),
    '@from',
    '@first',
    '@parent',
    '@origin',
    'id-request',
  ]
}

/** A comment on a property, whose lines have at most 120 columns. */
function docOf(comment: string): string {
  if (comment.length <= 111) return `  /** ${comment} */`
  return `  /**\n${comment.replace(/(.{1,115})(?: |$)/g, '   * $1\n')}   */`
}

export function jobOptions(): string {
  const rows = optionsIn(readFileSync('proto/slotcast/v1/job.proto', 'utf8'))
  const times = rows.filter(({ kind }) => kind === 'duration')
  const lines = (some: readonly Row[], lineOf: (row: Row) => string): string =>
    some.map(lineOf).join('\n')
  const wireName = ({ key }: Row): string => key.replace(/Ms$/, '')
  return `// Made from \`NewJob\` in job.proto by \`npm run docs\`. Do not edit.
//
// These are the options that a job's entry stores as fields. The broker and the TypeScript library use this table,
// and the other libraries generate theirs from it. Each row is a line of JSON, which any generator can read.

export type EntryOptions = {
${lines(rows, ({ key, kind, comment }) => `${docOf(comment)}\n  readonly ${key}?: ${TYPES[kind]}`)}
}

export type JobOption = {
  /** Its name in job.proto. */
  readonly name: string
  /** Its name in TypeScript and in JSON. */
  readonly key: keyof EntryOptions
  /** The entry has this field only if the option is given. The fields follow \`data\` in the order of the rows. */
  readonly field: string
  /** A text is not empty, a duration is stored as at least 1 whole millisecond, and a flag that is set as \`1\`. */
  readonly kind: 'text' | 'duration' | 'flag'
  /** The key of an option that must be given too. */
  readonly needs: keyof EntryOptions | null
  /** An older cluster would ignore the option, so a library refuses it there with the reason NOT_UPGRADED. */
  readonly since: number
  readonly comment: string
}

export const JOB_OPTIONS: readonly JobOption[] = [
${lines(rows, row => `  ${JSON.stringify(row)},`)}
]

/** Middleware cannot set fields with these names. The last one is the outbox's. */
export const OWN_FIELDS: readonly string[] = ${JSON.stringify(ownFieldsOf(rows))}

/** A job has at most so many further fields. Its own do not count, not even \`order\`. Workers get no more. */
export const FURTHER_FIELDS_MAX = 64

/** The durations of a \`NewJob\` message, in milliseconds. */
export function timesOf<Duration>(
  message: Readonly<Record<${times.map(row => `'${wireName(row)}'`).join(' | ')}, Duration>>,
  msOf: (duration: Duration) => number | undefined,
): Record<${times.map(({ key }) => `'${key}'`).join(' | ')}, number | undefined> {
  return {
${lines(times, row => `    ${row.key}: msOf(message.${wireName(row)}),`)}
  }
}
`
}
