// Turns the value that a script returns into a reply, by the rules of Redis. No metamethod runs.

import { bulk, double, fail, integer, NULL, ONE, type Reply } from '../replies/reply.ts'
import { COST, REPLY_BYTES_MAX, REPLY_DEPTH_MAX } from './limits.ts'
import { toInt64 } from './number-text.ts'
import { copy, type Stack, TYPE } from './stack.ts'

/** What a value counts towards the size of the reply, apart from its bytes. */
const VALUE_BYTES = 16
/** A reply with room for more bytes has no room for more values, since each is an object of the host. */
const VALUES_MAX = REPLY_BYTES_MAX / VALUE_BYTES
/** Longer errors and statuses are cut. */
const LINE_BYTES_MAX = 64 * 1024
/** An element of a reply is an object of the host, which is kept, encoded and collected. */
const ELEMENT_COST = 5 * COST.value
const TOO_DEEP = fail('ERR reached lua stack limit')

/** Pops the value on top. */
export function popReply(lua: Stack, protocol: 2 | 3, bytesMax: number): Reply {
  const converter = new Converter(lua, protocol, bytesMax)
  const reply = converter.pop(0)
  if (converter.room >= 0) return reply
  lua.vm.meetLimit()
  return fail(`ERR the reply of the script is larger than ${bytesMax} bytes`)
}

/** A string or a number as one line of text, for an error or a status. Bytes that are no UTF-8 are replaced. */
export function lineAt(lua: Stack, index: number): string {
  const bytes = lua.cText(index).slice(0, LINE_BYTES_MAX)
  lua.vm.charge(COST.number + bytes.length * 8 * COST.byte)
  return Buffer.from(bytes, 'latin1')
    .toString('utf8')
    .replace(/[\r\n]/g, ' ')
}

class Converter {
  /** Bytes that the reply may still take. */
  room: number
  #values = 0
  readonly #lua: Stack
  readonly #protocol: 2 | 3

  constructor(lua: Stack, protocol: 2 | 3, bytesMax: number) {
    this.room = bytesMax
    this.#lua = lua
    this.#protocol = protocol
  }

  pop(depth: number): Reply {
    const lua = this.#lua
    const top = lua.top
    lua.vm.charge(ELEMENT_COST)
    this.#values += 1
    this.room = this.#values > VALUES_MAX ? -1 : this.room - VALUE_BYTES
    const reply = this.#convert(depth)
    lua.pop(lua.top - top + 1)
    return reply
  }

  /** It may leave more values on the stack. */
  #convert(depth: number): Reply {
    const lua = this.#lua
    switch (lua.type(-1)) {
      case TYPE.string:
        return this.#bulk()
      case TYPE.number: {
        const value = Math.trunc(lua.number(-1)) + 0
        return integer(Number.isSafeInteger(value) ? value : toInt64(value))
      }
      case TYPE.boolean:
        if (this.#protocol === 3) return { kind: 'boolean', value: Number(lua.isTrue(-1)) }
        return lua.isTrue(-1) ? ONE : NULL
      case TYPE.table:
        if (depth >= REPLY_DEPTH_MAX || !lua.reserve(6)) return TOO_DEEP
        return (lua.hasHashPart(-1) ? this.#named(depth) : null) ?? this.#array(depth)
      default:
        return NULL
    }
  }

  #bulk(): Reply {
    const lua = this.#lua
    const length = lua.length(-1)
    this.room -= length
    if (this.room < 0) return NULL
    lua.vm.charge(length * COST.copiedByte)
    const bytes = Buffer.allocUnsafe(length)
    copy(lua.vm.bytes, lua.start(-1), lua.start(-1) + length, bytes, 0)
    return bulk(bytes)
  }

  #line(): string {
    const line = lineAt(this.#lua, -1)
    this.room -= Buffer.byteLength(line)
    return line
  }

  /** Pushes the field if it has this type. */
  #finds(name: string, type: number): boolean {
    if (this.#lua.pushField(-1, name) === type) return true
    this.#lua.pop(1)
    return false
  }

  #named(depth: number): Reply | null {
    const lua = this.#lua
    if (this.#finds('err', TYPE.string)) return fail(this.#line())
    if (this.#finds('ok', TYPE.string)) return { kind: 'simple', text: this.#line() }
    if (this.#finds('double', TYPE.number)) {
      lua.vm.charge(COST.number)
      return double(lua.number(-1))
    }
    if (this.#finds('big_number', TYPE.string)) return { kind: 'big-number', text: this.#line() }
    const table = lua.top
    if (this.#finds('verbatim_string', TYPE.table)) {
      if (
        lua.pushField(-1, 'format') === TYPE.string &&
        lua.pushField(-2, 'string') === TYPE.string
      ) {
        const bytes = this.#bulk()
        return bytes.kind === 'bulk'
          ? { kind: 'verbatim', text: Buffer.from(bytes.bytes).toString() }
          : bytes
      }
      lua.pop(lua.top - table)
    }
    if (this.#finds('map', TYPE.table)) return this.#keyed('map', depth)
    if (this.#finds('set', TYPE.table)) return this.#keyed('set', depth)
    return null
  }

  #keyed(kind: 'map' | 'set', depth: number): Reply {
    const lua = this.#lua
    const items: Reply[] = []
    lua.pushNil()
    while (this.room >= 0 && lua.next()) {
      lua.pushCopy(-2)
      items.push(this.pop(depth + 1))
      if (kind === 'map') items.push(this.pop(depth + 1))
      else lua.pop(1)
    }
    return { kind, items }
  }

  #array(depth: number): Reply {
    const items: Reply[] = []
    while (this.room >= 0 && this.#lua.pushItem(-1, items.length + 1) !== TYPE.nil) {
      items.push(this.pop(depth + 1))
    }
    return { kind: 'array', items }
  }
}
