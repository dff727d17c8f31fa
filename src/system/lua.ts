// Gives the Lua engine its module and SHA-1.

import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

/** The port of src/machine/lua/port.ts. The package is found from the sources and the compiled files alike. */
export const luaPort = {
  readModule: (): Uint8Array =>
    readFileSync(createRequire(import.meta.url).resolve('wasmoon-lua5.1/dist/liblua5.1.wasm')),
  sha1: (bytes: Uint8Array): string => hash('sha1', bytes, 'hex'),
}
