// Places in the one build of Lua that the engine accepts. All are addresses or offsets in bytes, unless they say so.
//
// docs/internals/lua.md tells how to find them in another build.

/** SHA-1 of `dist/liblua5.1.wasm` in wasmoon-lua5.1 1.18.10. Another build needs another layout and a new level. */
export const MODULE_SHA1 = 'bbe5457fd6b5bcbf0da875655dc24126fd398391'

/** Indexes of functions. */
export const FUNCTION = {
  /** Imports that only the libraries `os` and `io` use. The patches call the host through them. */
  onReadOnly: 0,
  onSpent: 5,
  onDeepPattern: 11,
  printNumber: 20,
  /** `invoke_vii`, the import that makes a protected call. */
  protect: 1,
  /** The first function that is no import. */
  first: 27,
  lua_tointeger: 48,
  reallymarkobject: 257,
  luaS_newlstr: 389,
  match: 402,
  luaH_set: 418,
  luaH_setnum: 419,
  luaV_tostring: 441,
  sprintf: 498,
} as const

export const PAGE_BYTES = 65_536
export const INITIAL_PAGES = 64

/** The memory, from its lowest address. */
export const ADDRESS = {
  /** Work that the run may use before the host is asked. */
  workLeft: 16,
  /** How deep the matcher is nested. */
  patternDepth: 20,
  /** Static data that never changes. */
  constants: 1024,
  constantsEnd: 25_968,
  /** `dummynode`, the hash part of a table that has none. */
  noNodes: 8704,
  /** Where `sbrk` keeps the end of the heap. */
  heapEnd: 26_556,
  /** The end of the module's static data. An image has all bytes before it. */
  dataEnd: 30_272,
  /** Room for one `lua_Debug`. */
  frame: 30_272,
  /** Room for the strings that the host hands to Lua. */
  scratch: 32_768,
  scratchEnd: 98_304,
  /** The C stack grows down from here, and the heap up. Lua's 200 nested C calls need less than half of the stack. */
  heap: 1_048_576,
} as const

/** `Region` of emmalloc. Its first and its last word have its size. The head of a free one also links it to others. */
export const REGION = { freeHeadBytes: 12, tailBytes: 4, freeBit: 1 } as const
/** `lua_State` */
export const STATE = { top: 8, base: 12, nestedCalls: 52 } as const
/** `TValue` */
export const VALUE = { type: 8, bytes: 16 } as const
/** `TString` */
export const STRING = { length: 12, bytes: 16 } as const
/** `Table`. The collector does not use the highest bit of its marks, which says here that a table is read-only. */
export const TABLE = { marks: 5, readOnlyBit: 0x80, nodes: 16 } as const
/** `MatchState` */
export const MATCH = { state: 8 } as const
/** `lua_Debug` */
export const FRAME = { what: 12, source: 16, line: 20 } as const
