// Starts src/main.ts, compiled to JavaScript: `bin/node bin/start.mjs dev`.
//
// Node.js could run the sources as they are, but a node would need twice the CPU time to start and more memory.
// So the first start compiles them into dist/program, with the packages that they use. Later starts do so again if
// any file that was read or written has changed since. If anything fails, the sources run as they are.

import { enableCompileCache, SourceMap } from 'node:module'
import { join, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

// An `import` reads all properties of a built-in module, which for this one loads 30 others.
const {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} = process.getBuiltinModule('node:fs')

const root = resolve(import.meta.dirname, '..')
/** `ctl` is compiled apart from the other commands, so that it checks and loads only the files that it needs. */
const isCtl = process.argv[2] === 'ctl'
const directory = join(root, isCtl ? 'dist/ctl' : 'dist/program')
/** The path of the compiled main file, and the state of each file that was read or written. */
const listPath = join(directory, 'list.json')
/** How long the files of earlier versions are kept. Running nodes need them to name the lines of an error. */
const KEPT_MS = 7 * 24 * 60 * 60 * 1000

/** Differs after every change of a file: its owner can set back all of its times but `ctimeMs`. */
function stateOf(path) {
  const { ino, size, ctimeMs } = statSync(`${root}/${path}`)
  return `${ino} ${size} ${ctimeMs}`
}

/** @returns the path of the compiled main file, or null if it must be compiled */
function findCompiled() {
  try {
    const { main, states } = JSON.parse(readFileSync(listPath, 'utf8'))
    // The container image has no sources.
    const isShipped = !existsSync(join(root, 'src'))
    const isValid =
      isShipped || Object.entries(states).every(([path, state]) => stateOf(path) === state)
    return isValid ? main : null
  } catch {
    return null
  }
}

/** @returns the path of the compiled main file, or null if that is not possible here */
async function compile() {
  try {
    const begun = Date.now()
    mkdirSync(directory, { recursive: true })
    // Where nothing can be written, every start would compile in vain.
    accessSync(directory, constants.W_OK)
    const { build, stop } = await import('esbuild')
    const consoleInputs = []
    const { metafile, outputFiles } = await build({
      absWorkingDir: root,
      entryPoints: ['src/main.ts'],
      outdir: directory,
      entryNames: '[name]-[hash]',
      chunkNames: '[name]-[hash]',
      outExtension: { '.js': '.mjs' },
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      target: 'node24',
      tsconfigRaw: {},
      // The engine keeps the text in memory, with two bytes a character if one comment needs them.
      minifyWhitespace: true,
      // The first has machine code. The second is only loaded for server reflection.
      external: ['@node-rs/crc32', '@grpc/proto-loader'],
      // For packages in the older module format.
      banner: {
        js: "import { createRequire as $require } from 'node:module'; const require = $require(import.meta.url);",
      },
      plugins: [isCtl ? onlyCtl() : embeddedConsole(consoleInputs)],
      sourcemap: 'linked',
      sourcesContent: false,
      metafile: true,
      write: false,
      logLevel: 'silent',
    }).finally(stop)
    for (const { path, contents } of outputFiles) replace(path, contents)
    const files = Object.keys(metafile.inputs).filter(path => !path.startsWith('light:'))
    const inputs = ['bin/start.mjs', ...consoleInputs, ...files]
    const outputs = Object.keys(metafile.outputs)
    const main = outputs.find(path => metafile.outputs[path].entryPoint === 'src/main.ts')
    // Of a file that changes meanwhile, either text may have been compiled.
    if (inputs.every(path => statSync(join(root, path)).ctimeMs < begun)) {
      const states = [...inputs, ...outputs].map(path => [path, stateOf(path)])
      replace(listPath, Buffer.from(JSON.stringify({ main, states: Object.fromEntries(states) })))
    }
    removeOld(outputs)
    return main
  } catch {
    return null
  }
}

/**
 * Replaces the module that compiles the web console by its result, so that a node needs neither sources nor compiler.
 *
 * @param inputs gets the paths of the console's sources
 */
function embeddedConsole(inputs) {
  const embed = async ({ path }) => {
    const bundle = await (await import(pathToFileURL(path).href)).bundleConsole()
    inputs.push(...bundle.inputs)
    return { contents: `export const consoleFiles = async () => (${JSON.stringify(bundle.files)})` }
  }
  return { name: 'console', setup: build => build.onLoad({ filter: /console-bundle\.ts$/ }, embed) }
}

/** Leaves out what `ctl` does not need (docs/internals/decisions/0022). */
function onlyCtl() {
  const isOwn = importer => /[/\\]cli[/\\](ctl|completion)[/\\]/.test(importer)
  const setup = build => {
    // The code of the other commands.
    build.onResolve({ filter: /\.ts$/ }, ({ kind, importer }) =>
      kind === 'dynamic-import' && !isOwn(importer) ? { external: true } : null,
    )
    build.onResolve({ filter: /^(node:|@grpc.grpc-js$)/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'light' } : null,
    )
    build.onLoad({ filter: /./, namespace: 'light' }, ({ path }) => ({
      contents: path.startsWith('node:')
        ? `module.exports = process.getBuiltinModule('${path}')`
        : // src/gen makes client classes with it, which `ctl` does not use.
          'export const makeGenericClientConstructor = () => null, Client = null',
    }))
  }
  return { name: 'ctl', setup }
}

/** Writes a file in one step, since others may read or write it at the same time. */
function replace(path, contents) {
  // Another start may have listed it with its present state.
  if (existsSync(path) && readFileSync(path).equals(contents)) return
  const temporary = `${path}.${crypto.randomUUID()}`
  writeFileSync(temporary, contents, { flush: true })
  renameSync(temporary, path)
}

function removeOld(outputs) {
  for (const name of readdirSync(directory)) {
    const path = join(directory, name)
    const { mtimeMs = Infinity } = statSync(path, { throwIfNoEntry: false }) ?? {}
    const isUsed = path === listPath || outputs.includes(relative(root, path))
    if (!isUsed && Date.now() - mtimeMs > KEPT_MS) rmSync(path, { force: true })
  }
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
  Error.prepareStackTrace = Object.assign((error, frames) => named(plain(error, frames)), { plain, named })
}

enableCompileCache()
const main = findCompiled() ?? (await compile())
if (main !== null) nameSources()
await import(pathToFileURL(join(root, main ?? 'src/main.ts')).href)
