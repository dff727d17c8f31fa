// Why a request for a cell is refused for good. Both the node of a worker and the shard tell these.

import { type ErrorReply, fail } from '../../replies/reply.ts'
import { CELLS_MAX, type CellKind, NAME_BYTES_MAX, VALUE_BYTES_MAX } from './format.ts'

export const tooManyCells = fail(
  `ERR a job has at most ${CELLS_MAX} steps, sleeps, signals and sets of children together`,
)
export const badName = fail(
  `ERR the name of a step, a sleep, a signal or a set of children must have 1 to ${NAME_BYTES_MAX} bytes`,
)
export const isReplayed = fail(
  'ERR the job was done before a seek has replayed it, so its steps are no longer recorded',
)
export const noCellTable = fail(
  'WRONGTYPE the key of the table of cells, which ends with :@cells or :@cells2, is too long or holds something else',
)

export const cellsAreComing = fail(
  'TRYAGAIN a restore has brought the job, but not yet its steps and signals',
)

export function valueFault(bytes: number): ErrorReply | null {
  return bytes <= VALUE_BYTES_MAX
    ? null
    : fail(
        `ERR the result of a step or the value of a signal has at most ${VALUE_BYTES_MAX} bytes, and this one has ${bytes}`,
      )
}

const NOUNS = {
  step: 'a step',
  sleep: 'a sleep',
  signal: 'a signal',
  children: 'a set of children',
}

export function otherKind(stored: CellKind, wanted: CellKind): ErrorReply {
  return fail(
    `ERR the job has used this name for ${NOUNS[stored]}, so it cannot name ${NOUNS[wanted]}`,
  )
}
