// Hands a flood of results to the application in slices.
//
// Callers that get their results make their next appends, and those leave only when all callers have run. With
// thousands at once, the cluster would stand idle meanwhile, and then the client while the cluster works.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { Fifo } from '../session/fifo.ts'

/** The appends of a slice are worth a commit of their own. */
export const SLICE_RESULTS = 1_024
/** The count starts again only after so many results, so that a few cost no further turn. */
const COUNTED_RESULTS = 64
/** Turns of the event loop to make the batches, and for gRPC and HTTP/2 to write them. */
const SENDING_TURNS = 3

/** A function and its argument, in turn. */
const waiting = new Fifo<unknown>()
let given = 0
let isPacing = false

/** Calls `settle` now, or in a later slice. Results keep their order. */
export function paceResult<T>(settle: (result: T) => void, result: T): void {
  if (given >= SLICE_RESULTS) {
    waiting.push(settle)
    waiting.push(result)
    return
  }
  given += 1
  if (given >= COUNTED_RESULTS && !isPacing) void giveSlices()
  settle(result)
}

/** Resolves when the appends that were made so far have reached the socket, if it had room. */
export async function afterSending(): Promise<void> {
  for (let turn = 0; turn < SENDING_TURNS; turn += 1) await nextTurn()
}

async function giveSlices(): Promise<void> {
  isPacing = true
  while (given > 0) {
    await afterSending()
    for (given = 0; given < SLICE_RESULTS && waiting.length > 0; given += 1)
      (waiting.shift() as (result: unknown) => void)(waiting.shift())
  }
  isPacing = false
}
