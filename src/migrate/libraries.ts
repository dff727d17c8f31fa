// Checks the libraries of functions of a source. Each primary of a cluster has its own copy, and Slotcast has one.

import { LEVELS, SERVER_ALIAS_LEVEL } from '../base/level.ts'
import { escapeHidden, spellBytes, spellKey } from '../base/readable.ts'
import { HOW_TO_UPGRADE } from '../load/target.ts'
import { LuaEngine } from '../machine/lua/engine.ts'
import { luaPort } from '../system/lua.ts'
import { LIBRARIES_BYTES_MAX, LIBRARIES_MAX } from '../topology/library-table.ts'
import type { Inventory } from './inventory.ts'
import { lacksCommand } from './known-commands.ts'

const FIRST_LINE = /^#!(?<engine>\S*)(?:.*?\sname=["']?(?<name>\w+))?/
const FIRST_LINE_BYTES_MAX = 4096
const DELETE = 'remove them at the source with FUNCTION DELETE'
/** A trial runs only the top level, so the bodies of functions are searched for these. */
const CALL = /\b(?:redis|server)\.p?call\(\s*["']([\w.]{1,40})["']\s*[,)]/g
const USES_SERVER = /(?<![\w.])server\.(p?call|log|sha1hex|setresp|(error|status)_reply)\b/
const DEFINES_SERVER = /\blocal\s+server\b/
const VALKEY_CONSTANT = /\b(?:redis|server)\.(SERVER_NAME|VALKEY_VERSION(?:_NUM)?)\b/g
const ERROR_LENGTH_MAX = 300

const lua = new LuaEngine(luaPort)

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
      this.#try(spellKey(Buffer.from(name)), code)
    }
  }

  /** Loads the library in this process, as a node of the target would. */
  #try(name: string, code: Buffer): void {
    const inventory = this.#inventory
    const { level = LEVELS.max, functionDenial } = inventory.options
    if (functionDenial)
      inventory.refuse(
        'function rights',
        name,
        () => `the target refuses libraries of functions (${functionDenial})`,
        'allow its user +function',
      )
    const text = code.latin1Slice()
    const loaded = lua.load(code)
    const usesServer = (): boolean =>
      (USES_SERVER.test(text) && !DEFINES_SERVER.test(text)) || 'kind' in lua.load(code, level)
    if ('kind' in loaded)
      inventory.refuse(
        'trial',
        `${name}: ${escapeHidden(loaded.text.slice(0, ERROR_LENGTH_MAX))}`,
        () => 'some libraries of functions do not load in Slotcast',
        `change them, or ${DELETE}`,
      )
    else if (level < SERVER_ALIAS_LEVEL && usesServer())
      inventory.refuse(
        'alias',
        name,
        () =>
          `some libraries use Lua's global \`server\`, for which the target needs cluster version ${SERVER_ALIAS_LEVEL}`,
        HOW_TO_UPGRADE,
      )
    for (const [, constant] of text.matchAll(VALKEY_CONSTANT))
      inventory.warn(`the library ${name} reads ${constant}, which is nil in Slotcast`)
    for (const [, command = ''] of text.matchAll(CALL))
      if (lacksCommand(command))
        inventory.warn(`the library ${name} calls ${command.toUpperCase()}, which Slotcast lacks`)
  }
}
