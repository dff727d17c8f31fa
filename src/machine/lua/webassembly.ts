// The types of the WebAssembly API, which TypeScript has only in its library for browsers, and of Lua's module.

export type Imports = Record<string, Record<string, (...args: number[]) => unknown>>
export type Module = { readonly brand: unique symbol }
type Memory = { readonly buffer: ArrayBuffer; grow(pages: number): number }
type Table = {
  get(index: number): Native
  set(index: number, f: Native): void
  grow(count: number): number
}
export type Native = (...args: number[]) => number

export const { WebAssembly: wasm } = globalThis as unknown as {
  WebAssembly: {
    Module: {
      new (bytes: Uint8Array): Module
      imports(of: Module): { module: string; name: string }[]
    }
    Instance: new (module: Module, imports: Imports) => { exports: unknown }
    RuntimeError: new () => Error
  }
}

type FunctionName =
  | '__wasm_call_ctors'
  | 'free'
  | 'malloc'
  | 'setThrew'
  | 'stackRestore'
  | 'stackSave'
  | `luaopen_${'base' | 'math' | 'string' | 'table'}`
  | `luaL_${'argerror' | 'checkany' | 'checklstring' | 'checknumber' | 'checktype' | 'getmetafield'}`
  | `luaL_${'loadbuffer' | 'newstate' | 'where'}`
  | `lua_${'call' | 'checkstack' | 'concat' | 'createtable' | 'error' | 'gc' | 'getinfo' | 'getmetatable'}`
  | `lua_${'getstack' | 'insert' | 'isnumber' | 'next' | 'objlen' | 'pcall' | 'pushcclosure' | 'pushlstring'}`
  | `lua_${'pushvalue' | 'rawget' | 'rawgeti' | 'rawset' | 'rawseti' | 'remove' | 'setmetatable' | 'settop'}`
  | `lua_${'tocfunction' | 'tonumber' | 'topointer'}`

/** The C interface of Lua 5.1, as far as the host uses it. Pointers are offsets into `memory`. */
export type Exports = Readonly<Record<FunctionName, Native>> & {
  readonly memory: Memory
  /** Only in the module that can pause (pausable.ts). */
  readonly mode?: { value: number }
  readonly __indirect_function_table: Table
}
