// Brings one history of a primary into the load: first its RDB, then its stream.

import { Refused } from '../../base/errors.ts'
import type { Level } from '../../base/level.ts'
import { counted } from '../../base/readable.ts'
import { slotOf } from '../../base/slot.ts'
import type { Load, Mark } from '../../load/load.ts'
import { ask, LoadError } from '../../load/target.ts'
import { loadFile } from '../import/load-file.ts'
import { Inventory, spellRefusals } from '../inventory.ts'
import { RdbFile } from '../rdb/file.ts'
import type { Selection } from '../selection.ts'
import type { ChangedKeys } from './changed-keys.ts'
import { refuseIfEmptied } from './emptied-source.ts'
import type { FollowedPrimary } from './followed-primary.ts'
import type { History } from './history.ts'
import type { SpoolFile } from './spool.ts'
import { StreamReader } from './stream-reader.ts'
import { Translator, type Unit } from './translator.ts'

export type ApplierPorts = {
  readonly load: Load
  /** The target's cluster version. */
  readonly level: Level
  readonly selection: Selection
  readonly changes: ChangedKeys
  /** Keys of the target are about to be replaced. */
  onCopy(): void
  say(text: string): void
  /** @param done the share of the step, 0 to 1 */
  show(step: string, done: number): void
}

/** Bytes of the stream between two turns of the event loop. */
const STEP_BYTES = 128 * 1024

/** Ends the loading of an RDB that a newer one has replaced. */
class Superseded extends Error {}

export class Applier {
  readonly history: History
  /** The offset at which the last write ends that was added to the load. */
  lastWrite = 0
  readonly #followed: FollowedPrimary
  readonly #ports: ApplierPorts
  readonly #reader: StreamReader
  readonly #translator: Translator

  constructor(followed: FollowedPrimary, history: History, ports: ApplierPorts) {
    const { offset, database } = history.start
    this.history = history
    this.#followed = followed
    this.#ports = ports
    this.#reader = new StreamReader(offset)
    this.#translator = new Translator(
      {
        selection: ports.selection,
        hasSlots: ports.load.hasSlots,
        level: ports.level,
        owns: followed.primary.slots && (slot => followed.owns(slot)),
        arrivalOf: at => history.arrivalOf(at) ?? Date.now(),
      },
      database,
    )
  }

  /** Replaces the keys of the primary's slots by those of `rdb`. @throws Refused */
  async copy(rdb: SpoolFile): Promise<void> {
    const { load, changes, say } = this.#ports
    const { name, primary } = this.#followed
    changes.add(null)
    const file = RdbFile.open(rdb.path)
    try {
      await refuseIfEmptied(load, this.#followed, this.history, file, this.#ports.selection)
      this.#ports.onCopy()
      // A restart between here and the end finds a shard without a position, and copies again.
      await load.forget(name)
      await this.#clear(null)
      const inventory = await this.#loadKeys(file)
      if (inventory.isRefused) throw new Refused(spellRefusals(inventory.refusals))
      for (const warning of inventory.warnings) say(`warning: ${warning}`)
      load.write([], this.#mark())
      await load.flush()
      changes.add(null)
      this.history.rdb = null
      say(`copied ${counted(inventory.keys, 'key')} of ${primary.address}`)
    } catch (error) {
      if (!(error instanceof Superseded)) throw error
      load.dropKey()
    } finally {
      file.close()
      rdb.remove()
    }
  }

  /** Reads more of the stream. @returns false: nothing more has come */
  read(): boolean {
    const bytes = this.history.stream.read(STEP_BYTES)
    if (bytes !== null) this.#reader.push(bytes)
    return bytes !== null
  }

  /** The next unit of what was read, or null. @throws Refused */
  next(): Unit | null {
    for (let argv = this.#reader.next(); argv !== null; argv = this.#reader.next()) {
      const unit = this.#translator.take(argv, this.#reader.offset)
      if (unit !== null) return unit
    }
    return null
  }

  /** Whether `unit` has parts that `prepare` must do. They can be repeated, and so need not go with its offset. */
  needsPreparing(unit: Unit): boolean {
    return unit.clears.length > 0 || unit.functions.length > 0
  }

  async prepare({ clears, functions }: Unit): Promise<void> {
    for (const database of clears) await this.#clear(database, this.#mark())
    for (const words of functions)
      await ask(this.#ports.load.target, words).catch((error: unknown) => {
        if (!(error instanceof LoadError && error.message === 'Library not found')) throw error
      })
  }

  /** Adds the unit that `next` has returned last. */
  add({ writes, keys, scripts }: Unit): void {
    const { load, changes } = this.#ports
    changes.add(keys)
    for (const text of scripts) load.script(text)
    if (writes.length > 0) this.lastWrite = this.#reader.offset
    load.write(writes, this.#mark())
  }

  #mark(): Mark {
    return {
      source: this.#followed.name,
      replid: this.history.replid,
      offset: this.#reader.offset,
      database: this.#translator.database,
    }
  }

  #clear(database: number | null, mark?: Mark): Promise<void> {
    const ranges = this.#followed.primary.slots?.map(([first, last]) => ({ first, last })) ?? null
    return this.#ports.load.clear({ ranges, database }, mark)
  }

  async #loadKeys(file: RdbFile): Promise<Inventory> {
    const { load, selection, show } = this.#ports
    const followed = this.#followed
    const inventory = new Inventory({ selection, hasSlots: load.hasSlots, now: 0 })
    await loadFile(load, file, inventory, {
      // Clients cannot reach a key that a move has left in another node.
      accepts: (_, key) => followed.primary.slots === null || followed.owns(slotOf(key)),
      onProgress: offset => {
        if (this.history.isDropped) throw new Superseded()
        show(`copying ${followed.primary.address}`, offset / file.size)
      },
    })
    return inventory
  }
}
