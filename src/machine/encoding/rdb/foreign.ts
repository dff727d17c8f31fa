// Passes over values that Slotcast has no type for, so that the rest of a file can be read.
//
//   module := length of its ID, ( length of an opcode, its operand ) x n, 0
//   array  := count, 0 | 1 and the place of the last insert, ( index, tag, element ) x count

import type { RdbReader } from './reader.ts'

const NAME_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
const VERSION_BITS = 10n

/** Reads the ID of a module's type: nine letters of six bits, and a version. @returns the letters */
export function readModuleName(reader: RdbReader): string {
  const id = BigInt(reader.wide())
  let name = ''
  for (let shift = 58n; shift >= VERSION_BITS; shift -= 6n)
    name += NAME_LETTERS[Number((id >> shift) & 63n)]
  return name
}

function skipString(reader: RdbReader): void {
  const { isMeasuring, oversized } = reader
  reader.isMeasuring = true
  reader.string()
  reader.isMeasuring = isMeasuring
  reader.oversized = oversized
}

/** Passes over what a module has saved. @returns the name of its type */
export function skipModule(reader: RdbReader): string {
  const name = readModuleName(reader)
  skipModuleItems(reader, name)
  return name
}

export function skipModuleItems(reader: RdbReader, name: string): void {
  for (let opcode = reader.length(); opcode !== 0; opcode = reader.length()) {
    if (opcode <= 2) reader.length()
    else if (opcode <= 4) reader.skip(opcode === 3 ? 4 : 8)
    else if (opcode === 5) skipString(reader)
    else reader.refuse(`a value of the module type ${name} is damaged`)
  }
}

export function skipArray(reader: RdbReader): string {
  const count = reader.length()
  if (reader.length() !== 0) reader.length()
  for (let left = count; left > 0 && reader.flaw === null; left -= 1) {
    reader.length()
    const tag = reader.length()
    // An integer or a double; the other two are strings.
    if (tag === 1 || tag === 2) reader.skip(8)
    else if (tag <= 3) skipString(reader)
    else reader.refuse('an array is damaged')
  }
  return 'array'
}
