// Gives the keys, functions and scripts of an RDB file to a load, or to a trial of one.

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Load } from '../../load/load.ts'
import type { Inventory } from '../inventory.ts'
import type { RdbFile } from '../rdb/file.ts'
import { type RdbItem, type RdbKey, RdbScanner } from '../rdb/scanner.ts'

/** After so many bytes of a file, timers, signals and sockets get a turn. */
export const TURN_BYTES = 256 * 1024

export type FileSink = Pick<
  Load,
  'beginKey' | 'dropKey' | 'isFull' | 'drain' | 'script' | 'library'
> & {
  word(bytes: Buffer, from: number, to: number): boolean
  part(bytes: Buffer): boolean
  /** May return the memory that the value takes, or null if it is invalid. */
  endKey(): unknown
  /** The bytes of the last value's words or parts. */
  readonly contentBytes?: number
}

export type LoadFileOptions = {
  /** Keys for which this is false are passed over, and not counted. */
  readonly accepts?: (database: number, key: Buffer) => boolean
  /** Called with the offset in the file. It may throw to stop. */
  readonly onProgress?: (offset: number) => void
}

/**
 * Keys that cannot be migrated are left out, and noted in `inventory`: look at its `isRefused` afterwards.
 *
 * @returns the scanner at the end of the file
 * @throws Refused if the file is damaged, and what the load throws
 */
export async function loadFile(
  load: FileSink,
  file: RdbFile,
  inventory: Inventory,
  { accepts, onProgress }: LoadFileOptions = {},
): Promise<RdbScanner> {
  const scanner = new RdbScanner(file)
  const sink = { word: load.word.bind(load), part: load.part.bind(load) }
  let turnAt = TURN_BYTES
  const mustPause = (): boolean => load.isFull || scanner.offset >= turnAt
  const pause = async (): Promise<void> => {
    await (load.isFull ? load.drain() : nextTurn())
    turnAt = scanner.offset + TURN_BYTES
    onProgress?.(scanner.offset)
  }
  for (let item = scanner.next(); item !== null; item = scanner.next()) {
    if (item.kind !== 'key') await loadOther(load, item, inventory)
    else if (
      accepts?.(item.database, item.key) !== false &&
      begin(load, item, scanner, inventory)
    ) {
      const start = scanner.offset
      for (const _ of scanner.read(sink)) if (mustPause()) await pause()
      end(load, item, scanner, inventory, scanner.offset - start)
    }
    if (mustPause()) await pause()
  }
  onProgress?.(file.size)
  return scanner
}

/** @returns whether the value is to be read */
function begin(load: FileSink, item: RdbKey, scanner: RdbScanner, inventory: Inventory): boolean {
  const { database, key, expiry, type } = item
  if (!inventory.admits(database, key, expiry)) return false
  if (type.kind === 'foreign') {
    inventory.refuseType(key, scanner.skip())
    return false
  }
  if (item.hasMetadata)
    inventory.warn('modules have attached data to some keys; the keys are migrated without it')
  const held = Math.min(expiry, Number.MAX_SAFE_INTEGER)
  load.beginKey(inventory.options.selection.databaseOf(database), key, type.kind, held)
  return true
}

function end(
  load: FileSink,
  { database, key, type }: RdbKey,
  scanner: RdbScanner,
  inventory: Inventory,
  fileBytes: number,
): void {
  if (scanner.oversized > 0) {
    load.dropKey()
    inventory.refuseOversized(key, scanner.oversized)
  } else {
    const bytes = load.endKey()
    if (bytes === null) scanner.failValue('the value is empty or contradicts itself')
    const name = type.kind === 'expiring-hash' ? 'hash' : type.kind
    const whole = typeof bytes === 'number' ? bytes : fileBytes
    inventory.add(database, key, name, whole, Math.min(whole, load.contentBytes ?? 0))
  }
  scanner.finishValue()
}

async function loadOther(
  load: FileSink,
  item: Exclude<RdbItem, RdbKey>,
  inventory: Inventory,
): Promise<void> {
  if (item.kind === 'module')
    inventory.warn(`the module ${item.name} has data outside of keys, which is not migrated`)
  else if (item.kind === 'library') await load.library(item.code)
  else load.script(item.code)
}
