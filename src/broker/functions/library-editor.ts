// Reads and changes the libraries for clients of this node, one command after the other.
//
// If another node was faster, a change is made again from what the libraries are then.

import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import type { LuaEngine } from '../../machine/lua/engine.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import type { LibraryEdits, LibraryRow, LibraryTable } from '../../topology/library-table.ts'
import type { ChangeOutcome } from '../../topology/user-table.ts'
import type { BrokerPorts } from '../ports.ts'
import { Slices } from '../queue-monitor/slices.ts'
import { clusterDown, inDoubt, overloaded } from '../refusals.ts'
import { type Functions, librariesUnknown } from './functions.ts'

/** What a command makes of the libraries as they are, and its reply. A reply alone: there is nothing to change. */
export type Edit = (
  table: LibraryTable,
  loaded: readonly LibraryRow[],
) => { readonly edits: LibraryEdits; readonly reply: Reply } | Reply

export type LibraryTask = {
  /** The libraries that are loaded first. */
  readonly codes: readonly Buffer[]
  readonly edit: Edit
  readonly done: (reply: Reply) => void
  /** Makes a reply of what `edit` or the engine throws. */
  readonly fault: (error: unknown) => Reply
}

type Waiting = LibraryTask & { readonly loaded: LibraryRow[]; readonly bytes: number; until: Ms }

/** Commands that wait for earlier ones, and the bytes of their code. */
const WAITING_MAX = 10_000
const WAITING_BYTES_MAX = 64 * 1024 * 1024
/** Clients give up sooner or later, and what they gave up must not take effect much later. */
const QUEUE_TIMEOUT_MS: Ms = 10_000

export class LibraryEditor {
  readonly #ports: BrokerPorts
  readonly #functions: Functions
  readonly #engine: LuaEngine
  readonly #slices: Slices
  /** The first one is under way. */
  readonly #waiting: Waiting[] = []
  #bytes = 0

  constructor(ports: BrokerPorts, functions: Functions, engine: LuaEngine) {
    this.#ports = ports
    this.#functions = functions
    this.#engine = engine
    this.#slices = new Slices(ports.clock)
  }

  /** `task.done` is called later, unless this returns an error. */
  add(task: LibraryTask): ErrorReply | null {
    const bytes = task.codes.reduce((sum, code) => sum + code.length, 0)
    if (this.#waiting.length >= WAITING_MAX || this.#bytes + bytes > WAITING_BYTES_MAX)
      return overloaded
    const until = this.#ports.clock.monotonic() + QUEUE_TIMEOUT_MS
    this.#bytes += bytes
    if (this.#waiting.push({ ...task, loaded: [], bytes, until }) === 1) this.#goOn()
    return null
  }

  #goOn(): void {
    this.#slices.add(() => {
      const task = this.#waiting[0] as Waiting
      try {
        return this.#step(task)
      } catch (error) {
        this.#end(task, task.fault(error))
        return false
      }
    })
  }

  /** @returns whether there is a next step */
  #step(task: Waiting): boolean {
    const { lease } = this.#functions
    const code = task.codes[task.loaded.length]
    if (this.#ports.clock.monotonic() > task.until) this.#end(task, overloaded)
    else if (code !== undefined) return this.#load(task, code)
    else if (lease.use()) this.#edit(task)
    else
      lease.wait(isCurrent => {
        try {
          if (isCurrent) this.#edit(task)
          else this.#end(task, librariesUnknown)
        } catch (error) {
          this.#end(task, task.fault(error))
        }
      })
    return false
  }

  #load(task: Waiting, code: Buffer): boolean {
    const library = this.#engine.load(code, this.#ports.directory.map().level)
    if (isError(library)) {
      this.#end(task, library)
      return false
    }
    const { name, functions } = library
    task.loaded.push({ name, code: code.toString('base64'), functions })
    return true
  }

  #edit(task: Waiting): void {
    const { store } = this.#functions
    const table = store.table()
    const result = task.edit(table, task.loaded)
    if ('kind' in result) {
      this.#endSettled(task, result)
      return
    }
    // What the meta shard would refuse need not reach its log.
    const next = table.change({ id: '', base: table.version, ...result.edits })
    if (typeof next === 'string') {
      this.#endSettled(task, fail(`ERR ${next}`))
      return
    }
    store.change(table.version, result.edits, outcome => {
      if (outcome.kind === 'outdated') this.#goOn()
      else if (outcome.kind === 'done') this.#endSettled(task, result.reply)
      else this.#end(task, failureOf(outcome))
    })
  }

  /** For a reply that tells of the libraries as they are now. It waits until all nodes go by them. */
  #endSettled(task: Waiting, reply: Reply): void {
    const isAlone = this.#ports.directory.map().nodes.size <= 1
    this.#end(task, reply, isAlone ? 0 : this.#functions.lease.unsettledMs)
  }

  #end(task: Waiting, reply: Reply, afterMs: Ms = 0): void {
    if (this.#waiting[0] !== task) return
    this.#waiting.shift()
    this.#bytes -= task.bytes
    if (this.#waiting.length > 0) this.#goOn()
    const { done } = task
    if (afterMs === 0) done(reply)
    else this.#ports.clock.after(Math.ceil(afterMs), () => done(reply))
  }
}

function failureOf(outcome: Exclude<ChangeOutcome, { kind: 'done' | 'outdated' }>): ErrorReply {
  if (outcome.kind === 'refused') return fail(`ERR ${outcome.reason}`)
  return outcome.kind === 'no-leader' ? clusterDown : inDoubt
}
