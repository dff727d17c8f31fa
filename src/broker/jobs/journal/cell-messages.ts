// What a handler asks for and is told. work.proto explains the fields.

import type { Ms } from '../../../base/types.ts'
import type { ErrorReply } from '../../../machine/replies/reply.ts'
import type { Order } from '../../../machine/stream/journal/cell.ts'
import { type ChildState, NAME_BYTES_MAX } from '../../../machine/stream/journal/format.ts'
import type { NewJob } from '../adding.ts'

const PART_BYTES = 128

export type NewChildren = {
  readonly kind: 'children'
  readonly queue: string
  readonly jobs: readonly NewJob[]
  readonly timeoutMs?: Ms | undefined
  readonly partitions?: number | undefined
  readonly rememberMs?: Ms | undefined
}

export type CaughtError = {
  readonly name: string
  readonly error: Uint8Array
  readonly previous: string
}

/** What a request or an outcome tells of the handler's errors. */
export type Errors = {
  readonly caught?: readonly CaughtError[] | undefined
  readonly rethrown?: readonly string[] | undefined
  /** The steps whose errors stay recorded although the attempt has failed. */
  readonly outlasted?: readonly string[]
}

/** The calls that a library has answered from its recap since it last told that. */
export type Recapped = { readonly recapped?: readonly string[] }

export type LateBranch = { readonly token: string; readonly cell: string; readonly afterMs: Ms }

type Call = { readonly token: string; readonly call: number }

export type RecapRequest = Call & Recapped & { readonly name: string; readonly kind: 'recap' }

export type CellRequest = Call &
  Recapped & {
    readonly name: string
    readonly caught?: readonly CaughtError[]
    readonly within?: readonly number[]
    readonly previous?: string
  } & (
    | { readonly kind: 'step' }
    | { readonly kind: 'failed' }
    | { readonly kind: 'result'; readonly value: Uint8Array }
    | { readonly kind: 'sleep'; readonly ms: Ms }
    | { readonly kind: 'signal'; readonly timeoutMs?: Ms | undefined }
    | NewChildren
  )

export type ChildResult = {
  readonly state: ChildState
  readonly result: Buffer
  readonly error: string
  readonly id: string
}

export type RecappedCell = {
  readonly name: string
  readonly kind: string
  readonly after: string
  readonly beside: boolean
  readonly answer: Answer | null
}

export type Answer =
  | { readonly kind: 'recap'; readonly cells: readonly RecappedCell[] }
  | { readonly kind: 'value' | 'thrown'; readonly value: Buffer }
  | { readonly kind: 'empty' | 'park' }
  | {
      readonly kind: 'children'
      readonly first: number
      readonly outcomes: readonly ChildResult[]
      readonly more: boolean
      readonly failure: string
    }
  | {
      readonly kind: 'error'
      readonly error: ErrorReply
      readonly isPermanent: boolean
      readonly endsAttempt: boolean
    }

export type CellAnswer = Call & { readonly answer: Answer }

export const EMPTY: Answer = { kind: 'empty' }
export const PARK: Answer = { kind: 'park' }

/** Another attempt would fail too. */
export function permanent(error: ErrorReply): Answer {
  return { kind: 'error', error, isPermanent: true, endsAttempt: false }
}

/** It is permanent, but another run may not get it, so the handler must not go on past it. */
export function fatal(error: ErrorReply): Answer {
  return { kind: 'error', error, isPermanent: true, endsAttempt: true }
}

export function passing(error: ErrorReply): Answer {
  return { kind: 'error', error, isPermanent: false, endsAttempt: true }
}

/** A UTF-16 unit takes at most three bytes in UTF-8, so the bytes of a short name need no counting. */
export function isName(name: string): boolean {
  return (
    name !== '' && (3 * name.length <= NAME_BYTES_MAX || Buffer.byteLength(name) <= NAME_BYTES_MAX)
  )
}

/** The argument of an ending (machine/stream/journal/endings.ts). */
export function endingWord({ rank, after }: Order, value: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(`${rank} ${Buffer.byteLength(after)} ${after}`), value])
}

/** The approximate size of an answer in a frame. */
export function answerBytes(answer: Answer): number {
  if ('value' in answer) return PART_BYTES + answer.value.length
  if (answer.kind === 'recap')
    return answer.cells.reduce((sum, each) => sum + recappedBytes(each), PART_BYTES)
  if (answer.kind !== 'children') return PART_BYTES
  return answer.outcomes.reduce(
    (sum, { result, error }) => sum + PART_BYTES + result.length + error.length,
    0,
  )
}

function recappedBytes({ name, kind, after, answer }: RecappedCell): number {
  return name.length + kind.length + after.length + answerBytes(answer ?? EMPTY)
}
