// Checks the libraries of functions of a source. Each primary of a cluster has its own copy, and Slotcast has one.

import { spellBytes, spellKey } from '../base/readable.ts'
import { LIBRARIES_BYTES_MAX, LIBRARIES_MAX } from '../topology/library-table.ts'
import type { Inventory } from './inventory.ts'

const FIRST_LINE = /^#!(?<engine>\S*)(?:.*?\sname=["']?(?<name>\w+))?/
const FIRST_LINE_BYTES_MAX = 4096
const DELETE = 'remove them at the source with FUNCTION DELETE'

export class Libraries {
  readonly #inventory: Inventory
  readonly #codes = new Map<string, Buffer>()
  #bytes = 0

  constructor(inventory: Inventory) {
    this.#inventory = inventory
  }

  add(code: Buffer): void {
    const start = code.subarray(0, FIRST_LINE_BYTES_MAX).latin1Slice()
    const { engine = '', name = '' } = FIRST_LINE.exec(start)?.groups ?? {}
    const refuse = (text: string, remedy: string): void =>
      this.#inventory.refuse(text, spellKey(Buffer.from(name)), () => text, remedy)
    const known = this.#codes.get(name)
    if (known?.equals(code)) return
    if (engine.toLowerCase() !== 'lua' || name === '')
      refuse('some libraries of functions are not written in Lua', DELETE)
    else if (known !== undefined)
      refuse(
        'the primaries have different code for some libraries of functions',
        'load the right code into each with FUNCTION LOAD REPLACE',
      )
    else if (this.#codes.size >= LIBRARIES_MAX || this.#bytes + code.length > LIBRARIES_BYTES_MAX)
      refuse(
        `there are more than ${LIBRARIES_MAX} libraries of functions, or ${spellBytes(LIBRARIES_BYTES_MAX)} of them`,
        DELETE,
      )
    else {
      this.#codes.set(name, Buffer.from(code))
      this.#bytes += code.length
      this.#inventory.libraries += 1
    }
  }
}
