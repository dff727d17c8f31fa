// Changes of users that clients of this node ask for.
//
// Any node may be asked. It repeats the change until its own replica has the outcome (repeated-commands.ts). That is
// safe: a change names the version from which it was made, so it takes effect once (topology/user-table.ts).

import { limits } from '../base/limits.ts'
import type { Ms } from '../base/types.ts'
import { type UsersObserver, usersCommand } from '../topology/meta-machine.ts'
import {
  type ChangeOutcome,
  OUTDATED,
  type UserEdits,
  type UserTable,
} from '../topology/user-table.ts'
import { RepeatedCommands, type RepeatPorts } from './repeated-commands.ts'

export type UserChangePorts = RepeatPorts & {
  /** The users as of the last entry that is applied here. */
  readonly users: () => UserTable
}

/** A change that is applied here so long after it was proposed is late: this node was cut off, or down. */
const LATE_MS: Ms = 1_000

const TOO_LARGE: ChangeOutcome = {
  kind: 'refused',
  reason: `a change of users may have at most ${limits.userChangeBytesMax} bytes: change fewer at a time`,
}

export class UserChanges implements UsersObserver {
  readonly #ports: UserChangePorts
  readonly #open: RepeatedCommands<{ base: number; edits: UserEdits }, ChangeOutcome>
  #isLate = false

  constructor(ports: UserChangePorts) {
    this.#ports = ports
    this.#open = new RepeatedCommands(ports, (kind): ChangeOutcome => ({ kind }))
  }

  /** @param done is called once */
  change(base: number, edits: UserEdits, done: (outcome: ChangeOutcome) => void): void {
    const id = this.#open.drawId()
    const command = usersCommand({ id, base, edits })
    // JSON makes up to six bytes of one.
    if (command.end > limits.userChangeBytesMax) {
      done(TOO_LARGE)
      return
    }
    this.#open.begin(id, command, { base, edits }, done)
  }

  /** Whether a late change was applied since the last call. */
  takeLate(): boolean {
    const isLate = this.#isLate
    this.#isLate = false
    return isLate
  }

  changed(id: string, refused: string | null, at: Ms): void {
    // A clock may be wrong in both directions.
    if (Math.abs(this.#ports.clock.now() - at) > LATE_MS) this.#isLate = true
    this.#open.end(id, outcomeOf(refused))
  }

  /** Tells what became of changes that were applied in this turn. */
  settle(): void {
    this.#open.settle()
  }

  /** The snapshot may contain a change that is open here. */
  replaced(): void {
    this.#isLate = true
    const { version, rows } = this.#ports.users()
    for (const [id, { base, edits }] of this.#open.notes()) {
      if (version === base) continue
      const isThere = edits.every(([name, rules]) => (rows.get(name)?.rules ?? null) === rules)
      this.#open.end(id, { kind: isThere ? 'done' : 'in-doubt' })
    }
  }
}

function outcomeOf(refused: string | null): ChangeOutcome {
  if (refused === null) return { kind: 'done' }
  return refused === OUTDATED ? { kind: 'outdated' } : { kind: 'refused', reason: refused }
}
