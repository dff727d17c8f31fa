// Compares the data of a source with the target's free memory and disk. Its size there is known only within bounds.

import { OperationalError } from '../base/errors.ts'
import { slotOf } from '../base/slot.ts'
import type { Slot } from '../base/types.ts'
import { type AskNodes, addSize, type Fit, fitOf, type Size } from '../load/room.ts'
import type { TargetState } from '../load/target-state.ts'
import { mostBytesToDisk } from '../machine/stream/extents/resident.ts'

/** What keys take in the target, by their slots. */
export class Needs {
  readonly likely = new Map<Slot, Size>()
  readonly least = new Map<Slot, Size>()
  readonly #hasExtents: boolean

  constructor(hasExtents: boolean) {
    this.#hasExtents = hasExtents
  }

  /** @param leastBytes of the value alone */
  add(key: Buffer, isStream: boolean, likelyBytes: number, leastBytes: number): void {
    const slot = slotOf(key)
    const goesToDisk = isStream && this.#hasExtents
    const stored = goesToDisk ? mostBytesToDisk(likelyBytes) : 0
    const passing = isStream ? 0 : likelyBytes
    addSize(this.likely, slot, { bytes: likelyBytes - stored, passing, stored })
    // With small extents, hardly any entry stays in memory.
    const leastStored = goesToDisk ? leastBytes : 0
    const bytes = key.length + leastBytes - leastStored
    addSize(this.least, slot, { bytes, passing: 0, stored: leastStored })
  }

  /** A shortage is certain. All else is a warning. */
  async fit(target: TargetState, askNodes: AskNodes): Promise<Fit> {
    const look = async (collects: boolean): Promise<Fit> => {
      const nodes = await askNodes(collects)
      const { shortages } = fitOf(this.least, nodes, target)
      if (shortages.length > 0) return { shortages, warnings: [] }
      const likely = fitOf(this.likely, nodes, target)
      const doubts = likely.shortages.map(text => `the data may not fit: by an estimate, ${text}`)
      return { shortages, warnings: [...doubts, ...likely.warnings] }
    }
    try {
      const fit = await look(false)
      // What FLUSHALL or an abort has removed may not be collected yet.
      return fit.shortages.length + fit.warnings.length > 0 ? await look(true) : fit
    } catch (error) {
      if (!(error instanceof OperationalError)) throw error
      const text = `the target's free memory and disk were not checked: ${error.message}`
      return { shortages: [], warnings: [text] }
    }
  }
}
