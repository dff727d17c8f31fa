// Changes of libraries that clients of this node ask for. Each is repeated until its outcome is known here.

import {
  LIBRARIES_OUTDATED,
  type LibraryEdits,
  type LibraryTable,
} from '../topology/library-table.ts'
import { type LibrariesObserver, librariesCommand } from '../topology/meta-machine.ts'
import type { ChangeOutcome } from '../topology/user-table.ts'
import { RepeatedCommands, type RepeatPorts } from './repeated-commands.ts'

export class LibraryChanges implements LibrariesObserver {
  /** The note of a change is its base. */
  readonly #open: RepeatedCommands<number, ChangeOutcome>

  constructor(ports: RepeatPorts) {
    this.#open = new RepeatedCommands(ports, (kind): ChangeOutcome => ({ kind }))
  }

  /** @param done is called once */
  change(base: number, edits: LibraryEdits, done: (outcome: ChangeOutcome) => void): void {
    const id = this.#open.drawId()
    this.#open.begin(id, librariesCommand({ id, base, ...edits }), base, done)
  }

  changed(id: string, refused: string | null): void {
    if (refused === null) this.#open.end(id, { kind: 'done' })
    else if (refused === LIBRARIES_OUTDATED) this.#open.end(id, { kind: 'outdated' })
    else this.#open.end(id, { kind: 'refused', reason: refused })
  }

  replaced({ version, lastId }: LibraryTable): void {
    for (const [id, base] of this.#open.notes()) {
      if (id === lastId) this.#open.end(id, { kind: 'done' })
      else if (version > base)
        this.#open.end(id, { kind: version === base + 1 ? 'outdated' : 'in-doubt' })
    }
  }

  /** Tells what became of changes that were applied in this turn. */
  settle(): void {
    this.#open.settle()
  }
}
