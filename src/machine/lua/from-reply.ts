// Turns the reply of a command into a value of Lua, by the rules of Redis.

import { unreachable } from '../../base/assert.ts'
import { doubleOfText } from '../../base/double-text.ts'
import { type Bulks, type Reply, unpacked } from '../replies/reply.ts'
import { formatId } from '../stream/stream-id.ts'
import { COST } from './limits.ts'
import type { Stack } from './stack.ts'

/** A level of a reply needs a wrapper, a table, a key and a value. */
const SLOTS_PER_LEVEL = 6

export function pushReply(lua: Stack, reply: Reply, protocol: 2 | 3): void {
  lua.vm.charge(COST.value)
  switch (reply.kind) {
    case 'integer':
      lua.pushNumber(Number(reply.value))
      break
    case 'bulk':
      lua.pushBytes(reply.bytes)
      break
    case 'text':
      pushUtf8(lua, reply.text)
      break
    case 'id':
      lua.pushText(formatId(reply.id))
      break
    case 'null':
    case 'null-array':
      if (protocol === 3) lua.pushNil()
      else lua.pushBoolean(false)
      break
    case 'simple':
      pushUtf8(lua, reply.text)
      wrap(lua, 'ok')
      break
    case 'error':
      pushUtf8(lua, reply.text)
      wrap(lua, 'err')
      lua.pushBoolean(true)
      lua.setField(-2, 'ignore_error_stats_update')
      break
    case 'double':
      if (protocol === 3) pushDouble(lua, reply.text)
      else lua.pushText(reply.text)
      break
    case 'boolean':
      if (protocol === 3) lua.pushBoolean(reply.value === 1)
      else lua.pushNumber(Number(reply.value))
      break
    case 'big-number':
      lua.pushText(reply.text)
      if (protocol === 3) wrap(lua, 'big_number')
      break
    case 'verbatim':
      pushUtf8(lua, reply.text)
      if (protocol === 3) wrapVerbatim(lua)
      break
    case 'bulks':
      if (protocol === 3 && reply.shape !== undefined) {
        lua.vm.charge(reply.bounds.length * 2 * COST.value)
        pushReply(lua, unpacked(reply), protocol)
      } else pushBulks(lua, reply)
      break
    case 'array':
      pushArray(lua, reply.items, protocol)
      break
    case 'map':
    case 'set':
    case 'pairs':
      if (protocol === 3) pushKeyed(lua, reply.kind === 'set' ? 'set' : 'map', reply.items)
      else pushArray(lua, reply.kind === 'pairs' ? inPairs(reply.items) : reply.items, protocol)
      break
    case 'pushes':
      pushArray(lua, reply.pushes.flat(), protocol)
      break
    default:
      unreachable(reply)
  }
}

function pushDouble(lua: Stack, text: string): void {
  lua.pushNumber(doubleOfText(text))
  wrap(lua, 'double')
}

function wrapVerbatim(lua: Stack): void {
  wrap(lua, 'string')
  lua.pushText('txt')
  lua.setField(-2, 'format')
  wrap(lua, 'verbatim_string')
}

/** Replaces the value on top by a table that has it as its one field. */
export function wrap(lua: Stack, name: string): void {
  lua.pushTable()
  lua.c.lua_insert(lua.state, -2)
  lua.setField(-2, name)
}

function pushUtf8(lua: Stack, text: string): void {
  if (text === 'OK') lua.pushText(text)
  else lua.pushBytes(Buffer.from(text, 'utf8'))
}

function openTable(lua: Stack, items: number): void {
  // The arguments of the command were popped, and replies of commands are shallow.
  lua.reserve(SLOTS_PER_LEVEL)
  lua.pushTable(items)
}

function pushBulks(lua: Stack, { bytes, bounds }: Bulks): void {
  openTable(lua, bounds.length / 2)
  for (let i = 0; i < bounds.length; i += 2) {
    lua.pushBytes(bytes, bounds[i], bounds[i + 1])
    lua.setItem(i / 2 + 1)
  }
}

function pushArray(lua: Stack, items: readonly Reply[], protocol: 2 | 3): void {
  // With nils in it, the length of a table depends on how it grew.
  openTable(lua, protocol === 2 ? items.length : 0)
  for (let i = 0; i < items.length; i += 1) {
    pushReply(lua, items[i] as Reply, protocol)
    lua.setItem(i + 1)
  }
}

function pushKeyed(lua: Stack, kind: 'map' | 'set', items: readonly Reply[]): void {
  openTable(lua, 0)
  for (let i = 0; i < items.length; i += 1) {
    pushReply(lua, items[i] as Reply, 3)
    if (kind === 'set') lua.pushBoolean(true)
    if (kind === 'set' || i % 2 === 1) lua.setPair()
  }
  wrap(lua, kind)
}

function inPairs(items: readonly Reply[]): Reply[] {
  return Array.from({ length: items.length / 2 }, (_, i) => ({
    kind: 'array',
    items: items.slice(2 * i, 2 * i + 2),
  }))
}
