// Converts the requests for cells. The broker checks the values.

import type { CellRequest, RecapRequest } from '../../../broker/jobs/journal/cell-messages.ts'
import type * as wire from '../../../gen/slotcast/v1/work.ts'
import { CHILDREN_MAX } from '../../../machine/stream/journal/format.ts'
import { msOf, newJobOf } from './messages.ts'

/** @returns null: it does not say what it asks for */
export function cellRequestOf(request: wire.CellRequest): CellRequest | RecapRequest | null {
  const { token, call, name, caught, within, previous, recapped, kind } = request
  const common = { token, call, name, caught, within, previous, recapped }
  switch (kind?.$case) {
    case 'step':
      return { ...common, kind: request.failed ? 'failed' : 'step' }
    case 'recap':
      return { ...common, kind: 'recap' }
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
