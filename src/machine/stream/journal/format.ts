// The names and limits of journals (docs/internals/journals.md). They change only with a level.

export const CELL_KINDS = ['step', 'sleep', 'signal', 'children'] as const
export type CellKind = (typeof CELL_KINDS)[number]

/** How the call for a cell may have ended (endings.ts). */
export const ENDINGS = ['result', 'caught', 'ordered', 'rethrown', 'outlasted', 'late'] as const
export type Ending = (typeof ENDINGS)[number]

/** How a child has ended. */
export const CHILD_STATES = ['done', 'dead', 'removed', 'lost', 'timeout'] as const
export type ChildState = (typeof CHILD_STATES)[number]

/** `text` is the result of a child that is done, and otherwise the reason. It is latin1 text. */
export type ChildOutcome = { readonly state: ChildState; readonly text: string }

export const CELLS_MAX = 1_000
export const NAME_BYTES_MAX = 256
export const VALUE_BYTES_MAX = 1024 * 1024
/** Short values cost about as much as any ack, and go with their job. So jobs with such steps can drain a full disk. */
export const SHORT_VALUE_BYTES = 256
export const CHILDREN_MAX = 10_000
/** The results of the children of one call together. A handler gets them all at once. */
export const RESULTS_BYTES_MAX = 32 * 1024 * 1024
export const TOKEN_BYTES_MAX = 64
/** One command on cells names at most so many jobs or outcomes. */
export const BATCH_MAX = 1_000
/** `XJOB REPORT` has so many words for each child. */
export const REPORT_WORDS = 5

/**
 * What a parent knows of each child. A failure is only `suspected` if the child has run before, since the letter may
 * tell of that earlier run. Commands have the marks as a text with one digit for each child.
 */
export const MARK = { open: '0', done: '1', failed: '2', suspected: '3' } as const

export function childIdOf(token: string, index: number): string {
  return `${token}:${index}`
}

export function countOf(marks: string, mark: string): number {
  let count = 0
  for (let i = marks.indexOf(mark); i >= 0; i = marks.indexOf(mark, i + 1)) count += 1
  return count
}
