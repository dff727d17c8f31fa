// Compiles src/main.ts, with the packages that it uses, into a few JavaScript files.
//
// bin/start.mjs does so in a checkout, and scripts/package.mjs for the package.

import {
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
} from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const root = resolve(import.meta.dirname, '..')
/** How long the files of earlier versions are kept. Running nodes need them to name the lines of an error. */
const KEPT_MS = 7 * 24 * 60 * 60 * 1000

/**
 * @param isCtl only `slotcast ctl` is compiled
 * @returns paths from the root of the checkout: the compiled main file, what was read, and what was written
 * @throws if a source does not compile, or `directory` cannot be written
 */
export async function compile(directory, isCtl) {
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
    target: 'node26',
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
  const outputs = Object.keys(metafile.outputs)
  removeOld(directory, outputs)
  return {
    main: outputs.find(path => metafile.outputs[path].entryPoint === 'src/main.ts'),
    inputs: ['bin/compile.mjs', ...consoleInputs, ...files],
    outputs,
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
    // Each start checks every source for changes, and the index of this folder would bring a dozen unused ones.
    build.onResolve({ filter: /^@bufbuild.protobuf.wire$/ }, () => ({
      path: fileURLToPath(
        new URL('binary-encoding.js', import.meta.resolve('@bufbuild/protobuf/wire')),
      ),
    }))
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
export function replace(path, contents) {
  // Another start may have listed it with its present state.
  if (existsSync(path) && readFileSync(path).equals(contents)) return
  const temporary = `${path}.${crypto.randomUUID()}`
  writeFileSync(temporary, contents, { flush: true })
  renameSync(temporary, path)
}

function removeOld(directory, outputs) {
  for (const name of readdirSync(directory)) {
    const path = join(directory, name)
    const { mtimeMs = Infinity } = statSync(path, { throwIfNoEntry: false }) ?? {}
    const isUsed = name === 'list.json' || outputs.includes(relative(root, path))
    if (!isUsed && Date.now() - mtimeMs > KEPT_MS) rmSync(path, { force: true })
  }
}
