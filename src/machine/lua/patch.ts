// Rewrites Lua's WebAssembly module when it is loaded, so that it counts its work and is equal on all machines.
//
// A count of Lua's instructions would miss all that takes long inside one of them: the collector, the parser, the
// matcher, long chains in a hash table. So every function and every loop of the module charges for itself.

import type { Sliced } from '../../base/sliced.ts'
import { ADDRESS, FUNCTION, INITIAL_PAGES, MATCH, PAGE_BYTES, TABLE } from './layout.ts'
import { PATTERN_DEPTH_MAX, SCRIPT_MEMORY_BYTES } from './limits.ts'
import { pausable } from './pausable.ts'
import {
  type Instruction,
  leb,
  moduleOf,
  OP,
  SECTION,
  sized,
  VALUE_TYPE,
  WasmReader,
} from './wasm-reader.ts'

const HAS_MAXIMUM = 1
/** This many instructions cost one unit of work. */
const INSTRUCTIONS_PER_UNIT = 6
/** Long functions and loops are mostly branches, of which one runs. */
const CHARGE_MAX = 6
/** The NaN that x64 makes of 0/0. Other processors make another. */
const NAN_BYTES = [0, 0, 0, 0, 0, 0, 0xf8, 0xff]
const TRUNCATE_SATURATING = [OP.truncateSaturating, 0x02]
/** The operand of `i32.const -2147483648`, read without a sign. */
const INT_MIN_OPERAND = 2 ** 35 - 2 ** 31

/** The shift that gives the step of the string hash is in the first bytes of its function. */
const HASH_STEP_BEFORE = 20

const constant = (value: number) => [OP.i32Const, ...leb(value)]
const load = (address: number) => [...constant(address), OP.load, 2, 0]
const when = (condition: number[], then: number[]) => [
  ...condition,
  OP.if,
  VALUE_TYPE.none,
  ...then,
  OP.end,
]
const change = (address: number, op: number, by: number) => [
  ...constant(address),
  ...load(address),
  ...constant(by),
  op,
  ...[OP.store, 2, 0],
]

const CHARGES = Array.from({ length: CHARGE_MAX }, (_, i) =>
  change(ADDRESS.workLeft, OP.subtract, i + 1),
)
/** The collector meets the objects of a large heap in no order. */
const CHARGE_CACHE_MISS = change(ADDRESS.workLeft, OP.subtract, 80)
const IS_SPENT = [...load(ADDRESS.workLeft), ...constant(0), OP.lessThan]
/** A trap is no error of Lua, so no `pcall` catches it. */
const STOP_IF_SPENT = when(IS_SPENT, [OP.unreachable])
/** The host ends the run, pauses it, or lets it go on. */
const ASK_IF_SPENT = when(IS_SPENT, [OP.call, FUNCTION.onSpent, OP.drop])
/** For a function whose parameters begin with a state and a table. */
const REFUSE_READ_ONLY = when(
  [OP.localGet, 1, OP.loadSignedByte, 0, TABLE.marks, ...constant(0), OP.lessThan],
  [OP.localGet, 0, OP.call, FUNCTION.onReadOnly],
)
const ENTER_PATTERN = [
  ...change(ADDRESS.patternDepth, OP.add, 1),
  ...when(
    [...constant(PATTERN_DEPTH_MAX), ...load(ADDRESS.patternDepth), OP.lessThan],
    [OP.localGet, 0, OP.load, 2, MATCH.state, OP.call, FUNCTION.onDeepPattern, OP.drop],
  ),
]
const LEAVE_PATTERN = change(ADDRESS.patternDepth, OP.subtract, 1)

/**
 * Yields after each function.
 *
 * @param original the build that layout.ts describes
 * @param pauses   whether a run may pause when its counter is spent. It counts the same work either way, and is slower
 */
export function* patched(original: Uint8Array, pauses: boolean): Sliced<Uint8Array> {
  const reader = new WasmReader(original, 0)
  const header = reader.header()
  const sections = reader.sections()
  const open = (id: number) => new WasmReader(sections.get(id) as Uint8Array, 0)
  const types = open(SECTION.type).signatures()
  const functions = open(SECTION.function)
  const parameters = functions.list(() => types[functions.integer()]?.parameters.length as number)
  const pages = [...leb(INITIAL_PAGES), ...leb(SCRIPT_MEMORY_BYTES.max / PAGE_BYTES)]
  sections.set(SECTION.memory, Uint8Array.from([1, HAS_MAXIMUM, ...pages]))
  const code = open(SECTION.code)
  const check = pauses ? ASK_IF_SPENT : STOP_IF_SPENT
  const bodies = code.list(() => code.take(code.integer()))
  for (const [i, body] of bodies.entries()) {
    bodies[i] = patchedBody(body, FUNCTION.first + i, parameters[i] as number, check)
    yield
  }
  const count = Uint8Array.from(leb(bodies.length))
  sections.set(SECTION.code, Buffer.concat([count, ...bodies.map(sized)]))
  const module = moduleOf(header, sections)
  return pauses ? yield* pausable(module, [FUNCTION.onSpent, FUNCTION.protect]) : module
}

/** @param check follows the charge of each loop */
function patchedBody(
  body: Uint8Array,
  index: number,
  parameters: number,
  check: number[],
): Uint8Array {
  const reader = new WasmReader(body, 0)
  const locals = reader.list(() => ({ count: reader.integer(), type: reader.byte() }))
  const spare = leb(locals.reduce((sum, { count }) => sum + count, parameters))
  locals.push({ count: 1, type: VALUE_TYPE.f64 })
  const code: Instruction[] = []
  while (reader.at < body.length) code.push(reader.instruction())
  const charges = chargesOf(code)
  const oneNan = [
    ...[OP.localTee, ...spare, OP.f64Const, ...NAN_BYTES],
    ...[OP.localGet, ...spare, OP.localGet, ...spare, OP.f64Equal, OP.select],
  ]

  const out = [...leb(locals.length), ...locals.flatMap(({ count, type }) => [...leb(count), type])]
  const emit = (bytes: readonly number[]) => {
    for (const byte of bytes) out.push(byte)
  }
  emit(charges.get(null) as number[])
  if (index === FUNCTION.reallymarkobject) emit(CHARGE_CACHE_MISS)
  if (index === FUNCTION.luaH_set || index === FUNCTION.luaH_setnum) emit(REFUSE_READ_ONLY)
  for (const instruction of code) {
    const { op, from, to } = instruction
    const replacement = replacementOf(instruction, index)
    if (replacement !== null) emit(replacement)
    else for (let at = from; at < to; at += 1) out.push(body[at] as number)
    if (op === OP.loop) {
      emit(charges.get(instruction) as number[])
      // Only a loop can take long, so no other place needs the check.
      emit(check)
    }
    if (op >= OP.f64Ceil && op <= OP.f64Divide) emit(oneNan)
  }
  return Uint8Array.from(out)
}

/** The code that charges for each loop, and under null for the function, without the loops in them. */
function chargesOf(code: readonly Instruction[]): Map<Instruction | null, number[]> {
  const whole = { size: 0 }
  const regions = new Map<Instruction | null, typeof whole>([[null, whole]])
  const open = [whole]
  for (const instruction of code) {
    const region = open.at(-1) as typeof whole
    region.size += 1
    if (instruction.op === OP.loop) {
      const loop = { size: 0 }
      regions.set(instruction, loop)
      open.push(loop)
    } else if (instruction.op === OP.block || instruction.op === OP.if) open.push(region)
    else if (instruction.op === OP.end) open.pop()
  }
  const charge = (size: number) =>
    CHARGES[Math.min(Math.ceil(size / INSTRUCTIONS_PER_UNIT), CHARGE_MAX) - 1]
  return new Map([...regions].map(([start, { size }]) => [start, charge(size) as number[]]))
}

function replacementOf({ op, operand, from }: Instruction, index: number): number[] | null {
  switch (index) {
    case FUNCTION.match:
      // Lua 5.1 does not bound this recursion, so the size of the host's stack would decide.
      return op === OP.call && operand === index
        ? [...ENTER_PATTERN, OP.call, ...leb(index), ...LEAVE_PATTERN]
        : null
    case FUNCTION.luaV_tostring:
      // The module's own printf computes with 128-bit floats in software.
      return op === OP.call && operand === FUNCTION.sprintf ? [OP.call, FUNCTION.printNumber] : null
    case FUNCTION.lua_tointeger:
      // Integers have 32 bits here and 64 in Redis. `s:sub(1, 2^40)` must not get a negative end.
      // Local 3 is the number.
      return op === OP.i32Const && operand === INT_MIN_OPERAND
        ? [OP.localGet, 3, ...TRUNCATE_SATURATING]
        : null
    case FUNCTION.luaS_newlstr:
      // Lua hashes every byte only below 2^5 bytes, so long keys that differ in a number collide. This makes it 2^8.
      return op === OP.i32Const && operand === 5 && from < HASH_STEP_BEFORE ? constant(8) : null
    default:
      return null
  }
}
