// Identifies one run of a node on one data directory. Peers remember it and compare.

import type { NodeId } from './types.ts'

export type RunMark = {
  /** Random id of the data directory, 32 hex digits. */
  readonly incarnation: string
  /** Number of starts on this directory, this one included. 0: unknown. */
  readonly boot: number
  /** Random id of this run, 32 hex digits. Empty: unknown. */
  readonly run: string
  /** How often the node was readmitted with an empty directory (`slotcast ctl readmit`). */
  readonly returns: number
}

/** By node. */
export type RunMarks = ReadonlyMap<NodeId, RunMark>

/**
 * Whether `mark` belongs to an older copy of the directory than `known`: it counts fewer starts, or
 * the same start was another run. A start is counted on disk before any peer hears of it, so a crash cannot
 * look like this.
 */
export function isOutrun(mark: RunMark, known: RunMark): boolean {
  if (mark.incarnation !== known.incarnation || mark.boot === 0 || known.boot === 0) return false
  return mark.boot < known.boot || (mark.boot === known.boot && mark.run !== known.run)
}

/** Whether the node was readmitted with an empty directory that has not recorded the readmission yet. */
export function isReturned(mark: RunMark, known: RunMark): boolean {
  return mark.incarnation === known.incarnation && mark.returns < known.returns
}

/** What an operator can do about a node that started with another data directory than the cluster knows. */
export function readmissionHint(node: NodeId, holdsData: boolean): string {
  const readmit = `\`slotcast ctl readmit n${node}\``
  return holdsData
    ? `Start n${node} with that one. If it is lost, empty this one, start again, and then ${readmit}`
    : `If that one is lost, ${readmit} readmits the node`
}
