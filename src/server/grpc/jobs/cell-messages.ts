// Converts the requests for cells and their answers. The broker checks the values.

import type { Answer, CellAnswer, CellRequest } from '../../../broker/jobs/journal/cell-messages.ts'
import type * as wire from '../../../gen/slotcast/v1/work.ts'
import { CHILDREN_MAX } from '../../../machine/stream/journal/format.ts'
import { errorMessageOf } from '../failure.ts'
import { msOf, newJobOf } from './messages.ts'

/** @returns null: it does not say what it asks for */
export function cellRequestOf(request: wire.CellRequest): CellRequest | null {
  const { token, call, name, caught, within, previous, kind } = request
  const common = { token, call, name, caught, within, previous }
  switch (kind?.$case) {
    case 'step':
      return { ...common, kind: request.failed ? 'failed' : 'step' }
    case 'result':
      return { ...common, kind: 'result', value: kind.value }
    case 'sleep':
      return { ...common, kind: 'sleep', ms: msOf(kind.value) ?? 0 }
    case 'signal':
      return { ...common, kind: 'signal', timeoutMs: msOf(kind.value.timeout) }
    case 'children': {
      const { queue, partitions, timeout, remember } = kind.value
      const jobs = kind.value.jobs.slice(0, CHILDREN_MAX + 1).map(newJobOf)
      const times = { timeoutMs: msOf(timeout), rememberMs: msOf(remember) }
      return { ...common, kind: 'children', queue, jobs, partitions, ...times }
    }
    default:
      return null
  }
}

export function cellMessageOf({ token, call, answer: given }: CellAnswer): wire.CellAnswer {
  const permanent = given.kind === 'error' && given.isPermanent
  const endsAttempt = given.kind === 'error' && given.endsAttempt
  return { token, call, permanent, endsAttempt, answer: answerOf(given) }
}

function answerOf(given: Answer): wire.CellAnswer['answer'] {
  if ('value' in given) return { $case: given.kind, value: given.value }
  if (given.kind === 'error') return { $case: 'error', value: errorMessageOf(given.error) }
  if (given.kind !== 'children') return { $case: given.kind, value: true }
  const { first, outcomes, more, failure } = given
  return { $case: 'children', value: { first, outcomes: [...outcomes], more, failure } }
}
