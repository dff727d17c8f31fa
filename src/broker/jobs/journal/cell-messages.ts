// What a handler asks for and is told. work.proto explains the fields.

import type { Ms } from '../../../base/types.ts'
import type { ErrorReply } from '../../../machine/replies/reply.ts'
import type { ChildState } from '../../../machine/stream/journal/format.ts'
import type { NewJob } from '../adding.ts'

const PART_BYTES = 128

export type NewChildren = {
  readonly kind: 'children'
  readonly queue: string
  readonly jobs: readonly NewJob[]
  readonly timeoutMs?: Ms | undefined
  readonly partitions?: number | undefined
}

type Call = { readonly token: string; readonly call: number }

export type CellRequest = Call & { readonly name: string } & (
    | { readonly kind: 'step' }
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

export type Answer =
  | { readonly kind: 'value'; readonly value: Buffer }
  | { readonly kind: 'empty' | 'park' }
  | {
      readonly kind: 'children'
      readonly first: number
      readonly outcomes: readonly ChildResult[]
      readonly more: boolean
      readonly failure: string
    }
  | { readonly kind: 'error'; readonly error: ErrorReply; readonly isPermanent: boolean }

export type CellAnswer = Call & { readonly answer: Answer }

export const EMPTY: Answer = { kind: 'empty' }
export const PARK: Answer = { kind: 'park' }

/** Another attempt would fail too. */
export function permanent(error: ErrorReply): Answer {
  return { kind: 'error', error, isPermanent: true }
}

export function passing(error: ErrorReply): Answer {
  return { kind: 'error', error, isPermanent: false }
}

/** The approximate size of an answer in a frame. */
export function answerBytes(answer: Answer): number {
  if (answer.kind === 'value') return PART_BYTES + answer.value.length
  if (answer.kind !== 'children') return PART_BYTES
  return answer.outcomes.reduce(
    (sum, { result, error }) => sum + PART_BYTES + result.length + error.length,
    0,
  )
}
