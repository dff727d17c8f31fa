// A removed node cannot start again, but its pod can. The pod then joins as a new node, with an empty data directory.

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'

const NOTE_FILE = 'removed'
const DRAINED = 'drained'

/** @param isDrained the node has handed all its replicas to others */
export function noteRemoval(directory: string, isDrained: boolean): void {
  writeFileSync(`${directory}/${NOTE_FILE}`, isDrained ? DRAINED : '')
}

/**
 * Makes room for a new node if `directory` belongs to a removed one. Only the directory of a drained node is deleted:
 * after `slotcast recover`, that of another may hold writes that the cluster lacks.
 *
 * @returns a warning if something is kept
 */
export function clearRemoved(directory: string, now: number): readonly string[] {
  const note = `${directory}/${NOTE_FILE}`
  const trash = `${directory}.${DRAINED}`
  const isRemoved = existsSync(note)
  const isKept = isRemoved && readFileSync(note, 'utf8') !== DRAINED
  const aside = isKept ? `${directory}.removed-${now}` : trash
  // A rename comes first, because a deletion that is cut off would leave half a directory.
  if (isRemoved) renameSync(directory, aside)
  rmSync(trash, { recursive: true, force: true })
  return isKept
    ? [`the node of this pod was removed, so it joins as a new one. Its old data is in ${aside}`]
    : []
}
