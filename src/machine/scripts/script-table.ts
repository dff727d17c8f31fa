// The texts of scripts by their SHA-1. Each shard has such a table as state, and each node one as a cache.
//
// A text of SCRIPT LOAD stays until SCRIPT FLUSH. Of those that EVAL brought, the one that ran longest ago is forgotten
// first. In a snapshot each script is a frame, the loaded ones first and the others in that order:
//
//   SCRIPT   u8 whether it was loaded, SHA-1 as 40 digits, text

import type { Reader, Writer } from '../../base/bytes.ts'
import { limits } from '../../base/limits.ts'
import { beginFrame, endFrame, type Frames } from '../encoding/frames.ts'
import type { Script } from '../lua/engine.ts'
import { SHA_DIGITS } from './callee.ts'
import { StoppedScripts } from './stopped-scripts.ts'

export const SCRIPT_FRAME = 12
/** Approximate memory of a script beside its text. */
const SCRIPT_BYTES = 320

/** Scripts in the order in which they were added, and their memory. */
class Shelf {
  readonly scripts = new Map<string, Script>()
  bytes = 0
  /** Null: not known. */
  #last: Script | null = null

  /** Copies the text. */
  add({ sha, text }: Script): void {
    // A buffer from Node's pool would keep the whole pool alive.
    const own = Buffer.allocUnsafeSlow(text.length)
    own.set(text)
    this.scripts.set(sha, { sha, text: own })
    this.bytes += bytesOf(text)
    this.#last = null
  }

  moveToEnd(script: Script): void {
    if (script === this.#last) return
    this.scripts.delete(script.sha)
    this.scripts.set(script.sha, script)
    this.#last = script
  }

  remove(sha: string): void {
    const script = this.scripts.get(sha)
    if (script === undefined) return
    this.scripts.delete(sha)
    this.bytes -= bytesOf(script.text)
  }
}

function bytesOf(text: Buffer): number {
  return SCRIPT_BYTES + text.length
}

export class ScriptTable {
  stopped = new StoppedScripts()
  #loaded = new Shelf()
  #evaluated = new Shelf()
  /** Texts that were forgotten to make room. Not part of the state. */
  evicted = 0

  get size(): number {
    return this.#loaded.scripts.size + this.#evaluated.scripts.size
  }

  /** Approximate memory of all scripts. */
  get bytes(): number {
    return this.#loaded.bytes + this.#evaluated.bytes
  }

  /** Those of SCRIPT LOAD. */
  get loaded(): Iterable<Script> {
    return this.#loaded.scripts.values()
  }

  /** The script with this SHA-1, or null. Changes nothing. */
  find(sha: string): Script | null {
    return this.#loaded.scripts.get(sha) ?? this.#evaluated.scripts.get(sha) ?? null
  }

  /** Like `find`, for a script that runs now: it will be forgotten last. */
  use(sha: string): Script | null {
    const script = this.#evaluated.scripts.get(sha)
    if (script === undefined) return this.#loaded.scripts.get(sha) ?? null
    this.#evaluated.moveToEnd(script)
    return script
  }

  /** Keeps a script of EVAL, and forgets others if there are too many. */
  keep(script: Script): void {
    if (this.use(script.sha) !== null) return
    const shelf = this.#evaluated
    shelf.add(script)
    for (const oldest of shelf.scripts.keys()) {
      const fits =
        shelf.scripts.size <= limits.evaluatedScriptsMax &&
        shelf.bytes <= limits.evaluatedScriptsBytesMax
      if (fits) return
      shelf.remove(oldest)
      this.evicted += 1
    }
  }

  /** Keeps a script of SCRIPT LOAD. @returns false: there is no room */
  load(script: Script): boolean {
    const shelf = this.#loaded
    if (shelf.scripts.has(script.sha)) return true
    if (shelf.bytes + bytesOf(script.text) > limits.loadedScriptsBytesMax) return false
    shelf.add(script)
    this.#evaluated.remove(script.sha)
    return true
  }

  clear(): void {
    this.stopped = new StoppedScripts()
    this.#loaded = new Shelf()
    this.#evaluated = new Shelf()
  }

  /** Takes over the scripts of `other`, a restored snapshot. */
  become(other: ScriptTable): void {
    this.stopped = other.stopped
    this.#loaded = other.#loaded
    this.#evaluated = other.#evaluated
  }

  /** The frames of the scripts that are here now. */
  cut(): Frames {
    const loaded = this.#loaded.scripts.size
    const all = [...this.#loaded.scripts.values(), ...this.#evaluated.scripts.values()]
    let next = 0
    return {
      write(writer: Writer) {
        const script = all[next]
        if (script === undefined) return false
        const from = beginFrame(writer, SCRIPT_FRAME)
        writer.u8(next < loaded ? 1 : 0)
        writer.raw(Buffer.from(script.sha, 'latin1'))
        writer.raw(script.text)
        endFrame(writer, from)
        next += 1
        return true
      },
    }
  }

  /** Reads the payload of one frame. */
  read(reader: Reader): void {
    const shelf = reader.u8() === 1 ? this.#loaded : this.#evaluated
    const sha = Buffer.from(reader.raw(SHA_DIGITS)).latin1Slice()
    shelf.add({ sha, text: Buffer.from(reader.raw(reader.left)) })
  }
}
