// Compiles src/console into the files that a browser loads.
//
// bin/compile.mjs does so once, and replaces this module by its result. Only a node that runs from the sources
// compiles them itself, in a child process, when the first browser comes.

import { basename, extname, join } from 'node:path'
import { build, stop } from 'esbuild'

/** Texts by their path in a URL, without the first slash. The page itself has the empty path. */
export type ConsoleFiles = Readonly<Record<string, string>>

const ROOT = join(import.meta.dirname, '../../..')

/**
 * @returns the files, and the paths of their sources from the root of the checkout
 * @throws if a source does not compile
 */
export async function bundleConsole(): Promise<{ files: ConsoleFiles; inputs: string[] }> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: ['src/console/main.tsx', 'src/console/main.css', 'src/console/icon.svg'],
    outdir: 'assets',
    entryNames: 'console-[hash]',
    loader: { '.svg': 'copy' },
    bundle: true,
    minify: true,
    format: 'esm',
    target: ['chrome123', 'firefox124', 'safari17.5'],
    tsconfigRaw: {},
    jsx: 'automatic',
    jsxImportSource: 'preact',
    metafile: true,
    write: false,
    logLevel: 'silent',
  })
  const assets = outputFiles.map(({ path, text }) => [`assets/${basename(path)}`, text] as const)
  const pathOf = (extension: string) => assets.find(([path]) => extname(path) === extension)?.[0]
  const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Slotcast</title>
<link rel="icon" href="${pathOf('.svg')}">
<link rel="stylesheet" href="${pathOf('.css')}">
<script type="module" src="${pathOf('.js')}"></script>
<body><noscript>The console of Slotcast needs JavaScript.</noscript></body>
</html>
`
  const files = { '': page, ...Object.fromEntries(assets) }
  return { files, inputs: Object.keys(metafile.inputs) }
}

/** As `bundleConsole`, and then ends the child process. */
export async function consoleFiles(): Promise<ConsoleFiles> {
  try {
    return (await bundleConsole()).files
  } finally {
    await stop()
  }
}
