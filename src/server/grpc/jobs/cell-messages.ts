// Converts the requests for cells and their answers. The broker checks the values.

import type { Answer, CellAnswer, CellRequest } from '../../../broker/jobs/journal/cell-messages.ts'
import type * as wire from '../../../gen/slotcast/v1/work.ts'
import { CHILDREN_MAX } from '../../../machine/stream/journal/format.ts'
import { errorMessageOf } from '../failure.ts'
import { msOf, newJobOf } from './messages.ts'

/** @returns null: it does not say what it asks for */
export function cellRequestOf({ token, call, name, kind }: wire.CellRequest): CellRequest | null {
  switch (kind?.$case) {
    case 'step':
      return { token, call, name, kind: 'step' }
    case 'result':
      return { token, call, name, kind: 'result', value: kind.value }
    case 'sleep':
      return { token, call, name, kind: 'sleep', ms: msOf(kind.value) ?? 0 }
    case 'signal':
      return { token, call, name, kind: 'signal', timeoutMs: msOf(kind.value.timeout) }
    case 'children': {
      const { queue, partitions, timeout } = kind.value
      const jobs = kind.value.jobs.slice(0, CHILDREN_MAX + 1).map(newJobOf)
      return {
        token,
        call,
        name,
        kind: 'children',
        queue,
        jobs,
        partitions,
        timeoutMs: msOf(timeout),
      }
    }
    default:
      return null
  }
}

export function cellMessageOf({ token, call, answer: given }: CellAnswer): wire.CellAnswer {
  const permanent = given.kind === 'error' && given.isPermanent
  return { token, call, permanent, endsAttempt: false, answer: answerOf(given) }
}

function answerOf(given: Answer): wire.CellAnswer['answer'] {
  if (given.kind === 'value') return { $case: 'value', value: given.value }
  if (given.kind === 'error') return { $case: 'error', value: errorMessageOf(given.error) }
  if (given.kind !== 'children') return { $case: given.kind, value: true }
  const { first, outcomes, more, failure } = given
  return { $case: 'children', value: { first, outcomes: [...outcomes], more, failure } }
}
