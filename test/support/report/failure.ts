// One failed test as the end of a run tells it: its name, where it is, what was wrong, how to run it alone.

import type { TestEvent } from 'node:test/reporters'
import { shortPath, sourcePlaces } from './source-places.ts'

type FailData = Extract<TestEvent, { type: 'test:fail' }>['data']
type Written = Pick<FailData, 'file' | 'line'>

/** Of a long message, so many lines are kept at each end: that of a script or a log tells what failed. */
const END_LINES = 20
const PLACES_MAX = 5

export type Failure = {
  /** The names of the tests around it and its own; a file's path when the file itself failed. */
  readonly names: readonly string[]
  /** Path and line of the test. */
  readonly place: string
  readonly message: string
  /** Where it was thrown, the innermost first. */
  readonly thrownAt: readonly string[]
  readonly command: string
}

function quoted(text: string): string {
  return /^[\w./:=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}

/** Runs one top-level test of a file, or the whole file. */
function command(file: string, name?: string): string {
  const args = ['bin/node', '--test']
  if (process.env['SLOTCAST_TEST_FULL']) args.unshift('SLOTCAST_TEST_FULL=1')
  if (name !== undefined) {
    const pattern = name.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')
    args.push(`--test-name-pattern=${quoted(`^${pattern}$`)}`)
  }
  return [...args, quoted(shortPath(file))].join(' ')
}

/** @param file in which the test ran, which need not be the one in which it is written */
export function failedTest(names: readonly string[], file: string, data: FailData): Failure {
  const { error } = data.details
  // Node wraps what the test threw, which may be anything.
  const cause: unknown = error.cause ?? error
  // fast-check's error has the input, and its cause says what was wrong with the result.
  const thrown =
    cause instanceof Error && cause.cause instanceof Error ? [cause, cause.cause] : [cause]
  const stack = thrown.map(each => (each instanceof Error ? each.stack : '')).join('\n')
  const texts = thrown.map(each =>
    each instanceof Error ? each.message || each.name : String(each),
  )
  const message = texts.join('\ncaused by: ')
  return { ...testAt(names, file, data), message, thrownAt: sourcePlaces(stack) }
}

export function forbiddenSkip(
  names: readonly string[],
  file: string,
  at: Written,
  reason: string,
): Failure {
  const message = `it was skipped, and the list of allowed skips lacks the reason: ${reason}`
  return { ...testAt(names, file, at), message, thrownAt: [] }
}

function testAt(names: readonly string[], file: string, data: Written) {
  // test/support/together runs other files, as suites that are named by their paths.
  const [outermost, inner] = names
  const isFile = outermost?.endsWith('.test.ts') === true
  return {
    names,
    place: `${shortPath(data.file ?? file)}:${data.line}`,
    command: isFile ? command(outermost, inner) : command(file, outermost),
  }
}

/**
 * A file that failed outside its tests: it crashed, does not parse, threw at its top level, never ended.
 * @param said what it printed and what the runner said about it
 */
export function failedFile(file: string, why: string, said: readonly string[]): Failure {
  const text = said.filter(line => !/^\s+at .*\(?node:|^Node\.js v/.test(line)).join('\n')
  const places = sourcePlaces(text)
  return {
    names: [shortPath(file)],
    place: places.find(place => place.startsWith(`${shortPath(file)}:`)) ?? `${shortPath(file)}:1`,
    message: `${why}\n${text}`.trim(),
    thrownAt: [],
    command: command(file),
  }
}

/** The lines of a failure, the first with its number. */
export function failureLines(failure: Failure, number: number): string[] {
  const message = failure.message.split('\n')
  const more = message.length - 2 * END_LINES
  if (more > 0) message.splice(END_LINES, more, `… ${more} more lines`)
  return [
    `${number}) ${failure.names.join(' > ')}`,
    `   ${failure.place}`,
    ...message.map(line => `     ${line}`.trimEnd()),
    ...failure.thrownAt.slice(0, PLACES_MAX).map(place => `     at ${place}`),
    `   run it alone: ${failure.command}`,
    '',
  ]
}
