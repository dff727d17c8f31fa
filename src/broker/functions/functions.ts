// The functions that this node knows, from the meta shard's replica here, and when a call may use them.

import type { Argv } from '../../base/argv.ts'
import { REDIS_8_LEVEL } from '../../base/level.ts'
import type { Script } from '../../machine/lua/engine.ts'
import { libraryId, NAME_BYTES_MAX } from '../../machine/lua/library.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { calleeWord } from '../../machine/scripts/callee.ts'
import { type LibraryRow, type LibraryTable, NO_LIBRARIES } from '../../topology/library-table.ts'
import type { BrokerPorts, LibraryStore } from '../ports.ts'
import type { Session } from '../sessions/session.ts'
import { LibraryLease } from './library-lease.ts'

export const librariesUnknown = fail(
  'CLUSTERDOWN This node cannot tell which functions there are: the meta shard has no leader',
)

export type KnownFunction = {
  readonly library: Script
  /** Names the function in a run (machine/scripts/callee.ts). */
  readonly word: string
  readonly onlyReads: boolean
}

/** The part of a `Request` (dispatch/request.ts) that functions use. */
type Request = {
  readonly session: Session
  readonly argv: Argv
  readonly isSetAside: boolean
  hold(): void
}

const NO_STORE: LibraryStore = {
  table: () => NO_LIBRARIES,
  catchUp: done => done(true),
  change: (_base, _edits, done) => done({ kind: 'no-leader' }),
  settle() {},
}

export class Functions {
  readonly store: LibraryStore
  readonly lease: LibraryLease
  readonly #ports: BrokerPorts
  readonly #wake: (session: Session) => void
  /** By the words of a held command, which are a copy of its own. */
  readonly #waits = new WeakMap<Argv, 'open' | 'confirmed' | 'failed'>()
  readonly #scripts = new WeakMap<LibraryRow, Script>()
  #table: LibraryTable = NO_LIBRARIES
  /** The functions of `#table`, by name in lower case. */
  #byName: ReadonlyMap<string, KnownFunction> = new Map()

  /** @param wake lets a session try its held command again */
  constructor(ports: BrokerPorts, wake: (session: Session) => void) {
    this.#ports = ports
    this.#wake = wake
    this.store = ports.libraries ?? NO_STORE
    this.lease = new LibraryLease(ports.clock, this.store)
  }

  get isEnabled(): boolean {
    return this.#ports.directory.map().level >= REDIS_8_LEVEL
  }

  /** The function that FCALL or FCALL_RO names, or null. */
  find(argv: Argv): KnownFunction | null {
    const table = this.store.table()
    if (table !== this.#table) this.#index(table)
    if (argv.length(1) > NAME_BYTES_MAX) return null
    return this.#byName.get(argv.key(1).toLowerCase()) ?? null
  }

  /**
   * Holds a request that needs the libraries until this node knows that it has the current ones.
   *
   * @returns true: it may go on; false: it is held
   */
  admit(request: Request): boolean | ErrorReply {
    // A request is set aside only after it was admitted.
    if (request.isSetAside || !this.isEnabled) return true
    const wait = this.#waits.get(request.argv)
    if (wait === 'open') {
      request.hold()
      return false
    }
    if (this.lease.use() || wait === 'confirmed') return true
    if (wait === 'failed') return librariesUnknown
    request.hold()
    const { session, argv } = request
    this.#waits.set(argv, 'open')
    this.lease.wait(isCurrent => {
      this.#waits.set(argv, isCurrent ? 'confirmed' : 'failed')
      if (!session.closed) this.#wake(session)
    })
    return false
  }

  /** The end of a turn. */
  settle(): void {
    this.store.settle()
    this.lease.settle()
  }

  #index(table: LibraryTable): void {
    const byName = new Map<string, KnownFunction>()
    for (const row of table.rows.values()) {
      const library = this.#scripts.get(row) ?? this.#scriptOf(row)
      for (const { name, flags } of row.functions) {
        const word = calleeWord(library.sha, name, flags)
        byName.set(name.toLowerCase(), { library, word, onlyReads: flags.includes('no-writes') })
      }
    }
    this.#table = table
    this.#byName = byName
  }

  #scriptOf(row: LibraryRow): Script {
    const text = Buffer.from(row.code, 'base64')
    const script = { sha: libraryId(this.#ports.lua.sha1(text)), text }
    this.#scripts.set(row, script)
    return script
  }
}
