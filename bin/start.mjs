// Starts src/main.ts, compiled to JavaScript: `bin/node bin/start.mjs dev`.
//
// The package has no sources, and its compiled files are in lib/. Nothing is written there.
//
// In a checkout Node.js could run the sources as they are, but a node would need twice the CPU time to start and more
// memory. So the first start compiles them into dist/. Later starts do so again if any file that was read or written
// has changed since. If anything fails, the sources run as they are.

import { enableCompileCache, SourceMap } from 'node:module'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

// An `import` reads all properties of a built-in module, which for this one loads 30 others.
const { existsSync, readFileSync, statSync } = process.getBuiltinModule('node:fs')

const root = resolve(import.meta.dirname, '..')
const isCheckout = existsSync(join(root, 'src'))
/** `ctl` is compiled apart from the other commands, so that it checks and loads only the files that it needs. */
const isCtl = process.argv[2] === 'ctl'
const directory = join(root, isCheckout ? 'dist' : 'lib', isCtl ? 'ctl' : 'program')
/** The path of the compiled main file and, in a checkout, the state of each file that was read or written. */
const listPath = join(directory, 'list.json')

/** Differs after every change of a file: its owner can set back all of its times but `ctimeMs`. */
function stateOf(path) {
  const { ino, size, ctimeMs } = statSync(`${root}/${path}`)
  return `${ino} ${size} ${ctimeMs}`
}

/** @returns the path of the compiled main file, or null if it must be compiled */
function findCompiled() {
  try {
    const { main, states } = JSON.parse(readFileSync(listPath, 'utf8'))
    return Object.entries(states).every(([path, state]) => stateOf(path) === state) ? main : null
  } catch {
    return null
  }
}

/** @returns the path of the compiled main file, or null if that is not possible here */
async function compileCheckout() {
  try {
    const begun = Date.now()
    const { compile, replace } = await import('./compile.mjs')
    const { main, inputs, outputs } = await compile(directory, isCtl)
    // Of a file that changes meanwhile, either text may have been compiled.
    if (inputs.every(path => statSync(join(root, path)).ctimeMs < begun)) {
      const states = [...inputs, ...outputs].map(path => [path, stateOf(path)])
      replace(listPath, Buffer.from(JSON.stringify({ main, states: Object.fromEntries(states) })))
    }
    return main
  } catch {
    return null
  }
}

function refuseUnbuilt() {
  console.error(
    `slotcast: ${root} has no compiled program. If it was installed from git, install it again without --ignore-scripts`,
  )
  process.exit(1)
}

/** Makes stack traces name the sources. Node.js' own way reads all source maps at each start, which takes 40 MiB. */
function nameSources() {
  const compiled = RegExp.escape(pathToFileURL(directory).href)
  const places = new RegExp(`(${compiled}/[^/:]+):(\\d+):(\\d+)`, 'g')
  const maps = new Map()
  const origin = (place, url, line, column) => {
    try {
      if (!maps.has(url)) {
        const text = readFileSync(new URL(`${url}.map`), 'utf8')
        maps.set(url, new SourceMap(JSON.parse(text)))
      }
      const { fileName, lineNumber, columnNumber } = maps.get(url).findOrigin(+line, +column)
      if (fileName === undefined) return place
      return `${new URL(fileName, url)}:${lineNumber}:${columnNumber}`
    } catch {
      return place
    }
  }
  const plain = (error, frames) => [error, ...frames.map(frame => `    at ${frame}`)].join('\n')
  const named = stack => stack.replace(places, origin)
  // A node takes the two steps apart (src/system/stacks.ts).
  Error.prepareStackTrace = Object.assign((error, frames) => named(plain(error, frames)), {
    plain,
    named,
  })
}

enableCompileCache()
const main = findCompiled() ?? (isCheckout ? await compileCheckout() : refuseUnbuilt())
if (main !== null) nameSources()
await import(pathToFileURL(join(root, main ?? 'src/main.ts')).href)
