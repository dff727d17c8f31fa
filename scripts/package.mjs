// `npm run build`: compiles the package `slotcast` into lib/, and makes the package `slotcast-client` in dist/package.

import { execFileSync } from 'node:child_process'
import { appendFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { buildSync, transformSync } from 'esbuild'
import { compile } from '../bin/compile.mjs'

const root = resolve(import.meta.dirname, '..')
const lib = join(root, 'lib')
const CLIENT_ENTRIES = ['client/index', 'client/tracing']
/** The path of a module that a declaration imports from its own package, without the extension. */
const NEIGHBOUR = /['"](\.{1,2}\/[^'"]*)\.js['"]/g
/** Name of an imported package, without a path in it. */
const IMPORTED = /(?:from|import) ['"]((?:@[^/'"]+\/)?[^/.'"@][^/'"]*)/g
/** The examples in comments import packages too. */
const COMMENT_LINE = /^\s*(\/?\*|\/\/).*/gm
/** The folder of the package that has a file. */
const PACKAGE_FOLDER = /^.*node_modules\/(@[^/]+\/)?[^/]+/
/** esbuild numbers a name that two files use, and frameworks show the names of classes. `keepNames` slows closures. */
const RESTORE_NAMES = `import * as exported from './index.js';
for (const [name, value] of Object.entries(exported))
  if (typeof value === 'function') Object.defineProperty(value, 'name', { value: name });
`

const manifestOf = folder => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
const writeJson = (path, value) => writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`)

function filesUnder(folder) {
  return readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter(entry => entry.isFile())
    .map(entry => join(entry.parentPath, entry.name))
}

/** The client and the helpers for tests, file by file and with declarations. */
function compileLibrary() {
  const tsc = join(root, 'node_modules/typescript/bin/tsc')
  execFileSync(process.execPath, [tsc, '-p', join(root, 'tsconfig.lib.json')], { stdio: 'inherit' })
  // Declarations contain the extensions of the source, which not every compiler resolves.
  for (const path of filesUnder(lib).filter(path => path.endsWith('.d.ts'))) {
    const text = readFileSync(path, 'utf8')
    writeFileSync(path, text.replace(/(['"]\.{1,2}\/[^'"]*)\.ts(['"])/g, '$1.js$2'))
  }
}

/** @returns the files that went into it */
async function compileProgram(name) {
  const { main, inputs } = await compile(join(lib, name), name === 'ctl')
  writeJson(join(lib, name, 'list.json'), { main, states: {} })
  return inputs
}

/** The licences of the packages that are compiled into the program ask for a copy of their text. */
function writeLicences(inputs) {
  const folders = new Set(inputs.flatMap(path => PACKAGE_FOLDER.exec(path)?.[0] ?? []))
  const notices = [...folders].sort().map(each => {
    const folder = join(root, each)
    const { name, version, license } = manifestOf(folder)
    const texts = readdirSync(folder)
      .filter(file => /^(licen[cs]e|notice|copyright)/i.test(file))
      .map(file => readFileSync(join(folder, file), 'utf8'))
    return [`=== ${name} ${version} (${license})`, ...texts].join('\n\n')
  })
  writeFileSync(join(lib, 'THIRD-PARTY-LICENSES.txt'), `${notices.join('\n\n')}\n`)
}

/** Copies only the declarations that the client's entry points lead to. */
function copyDeclarations(folder) {
  const modules = new Set(CLIENT_ENTRIES)
  for (const name of modules) {
    const path = `${name}.d.ts`
    cpSync(join(lib, path), join(folder, path))
    const code = readFileSync(join(lib, path), 'utf8').replace(COMMENT_LINE, '')
    for (const [, neighbour] of code.matchAll(NEIGHBOUR)) modules.add(join(name, '..', neighbour))
  }
}

/** The code is joined into a few files, because hundreds of small ones take twice the space on a disk. */
function copyClient(folder) {
  copyDeclarations(folder)
  buildSync({
    absWorkingDir: lib,
    entryPoints: CLIENT_ENTRIES.map(name => `${name}.js`),
    outdir: join(folder, 'client'),
    ...{ bundle: true, splitting: true, packages: 'external', format: 'esm', platform: 'node' },
  })
  appendFileSync(join(folder, 'client/index.js'), RESTORE_NAMES)
}

/** Adds a CommonJS copy for loaders that cannot require ES modules, such as Jest's. */
function addCommonJs(folder) {
  const outdir = join(folder, 'cjs')
  const entryPoints = filesUnder(folder).filter(path => path.endsWith('.js'))
  buildSync({ entryPoints, outdir, outbase: folder, format: 'cjs', platform: 'node' })
  writeJson(join(outdir, 'package.json'), { type: 'commonjs' })
}

/** White space is a third of the code. Names stay as they are, so that stack traces can be read. */
function removeWhiteSpace(folder) {
  for (const path of filesUnder(folder).filter(path => path.endsWith('.js'))) {
    const options = { minifyWhitespace: true, lineLimit: 120 }
    writeFileSync(path, transformSync(readFileSync(path), options).code)
  }
}

/** `require` gets the ES module wherever it can load one, so that a program has each class only once. */
function exportOf(name) {
  const esm = `./client/${name}.js`
  const [types, require] = [`./client/${name}.d.ts`, `./cjs/client/${name}.js`]
  return { types, 'module-sync': esm, module: esm, require, default: esm }
}

function makeClientPackage(folder) {
  rmSync(folder, { recursive: true, force: true })
  copyClient(folder)
  const imported = filesUnder(folder)
    .map(path => readFileSync(path, 'utf8').replace(COMMENT_LINE, ''))
    .flatMap(code => [...code.matchAll(IMPORTED)].map(([, name]) => name))
    .filter(name => !name.startsWith('node:'))
  const { version, license, type, engines, dependencies, peerDependencies } = manifestOf(root)
  const names = [...new Set(imported)].sort()
  const peers = names.filter(name => peerDependencies[name] !== undefined)
  const used = names.filter(name => !peers.includes(name))
  const missing = used.filter(name => dependencies[name] === undefined)
  if (missing.length > 0) throw new Error(`not among the dependencies: ${missing.join(', ')}`)
  const entry = exportOf('index')
  const tracing = exportOf('tracing')
  addCommonJs(folder)
  removeWhiteSpace(folder)
  writeJson(join(folder, 'package.json'), {
    name: 'slotcast-client',
    description: 'The client of Slotcast, a distributed message broker.',
    ...{ version, license, type, engines, types: entry.types },
    // `./client` is for projects that install this package under the name `slotcast`.
    exports: {
      '.': entry,
      './client': entry,
      './tracing': tracing,
      './package.json': './package.json',
    },
    typesVersions: { '*': { tracing: [tracing.types] } },
    dependencies: Object.fromEntries(used.map(name => [name, dependencies[name]])),
    peerDependencies: Object.fromEntries(peers.map(name => [name, peerDependencies[name]])),
    peerDependenciesMeta: Object.fromEntries(peers.map(name => [name, { optional: true }])),
  })
  cpSync(join(root, 'src/client/README.md'), join(folder, 'README.md'))
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'))
}

rmSync(lib, { recursive: true, force: true })
compileLibrary()
writeLicences([...(await compileProgram('program')), ...(await compileProgram('ctl'))])
makeClientPackage(join(root, 'dist/package'))
