// `npm run build`: builds the client in dist/package, as JavaScript with type declarations. `npm pack` makes an archive
// of it (pack.mjs). Within this repository `slotcast/client` is the source itself and needs no build.

import { execFileSync } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = resolve(fileURLToPath(import.meta.url), '../..')
const out = join(root, 'dist/package')
/** Name of an imported package, without a path in it. */
const IMPORTED = /(?:from|import) ['"]((?:@[^/'"]+\/)?[^/.'"@][^/'"]*)/g
/**
 * Versions of Node.js for the client. test/integration/client-package.test.ts uses each. The cluster needs a newer one.
 */
const engines = { node: '>=20' }

rmSync(out, { recursive: true, force: true })
execFileSync(
  process.execPath,
  [join(root, 'node_modules/typescript/bin/tsc'), '-p', join(root, 'tsconfig.client.json')],
  {
    stdio: 'inherit',
  },
)

const { name, version, license, type, dependencies } = JSON.parse(
  readFileSync(join(root, 'package.json'), 'utf8'),
)
const used = new Set()
for (const entry of readdirSync(out, { withFileTypes: true, recursive: true })) {
  if (!entry.isFile()) continue
  const path = join(entry.parentPath, entry.name)
  const text = readFileSync(path, 'utf8')
  for (const [, found] of text.matchAll(IMPORTED)) if (!found.startsWith('node:')) used.add(found)
  // Declarations contain the extensions of the source, which not every compiler resolves.
  if (path.endsWith('.d.ts'))
    writeFileSync(path, text.replace(/(['"]\.{1,2}\/[^'"]*)\.ts(['"])/g, '$1.js$2'))
}
const missing = [...used].filter(each => dependencies[each] === undefined)
if (missing.length > 0) throw new Error(`not among the dependencies: ${missing.join(', ')}`)
const manifest = {
  ...{ name, version, description: 'The client of Slotcast, a distributed message broker.' },
  ...{ license, type, engines },
  exports: {
    './client': { types: './client/index.d.ts', default: './client/index.js' },
    './package.json': './package.json',
  },
  // Version ranges let an application share one copy of a package, such as gRPC for its credentials.
  dependencies: Object.fromEntries([...used].sort().map(each => [each, `^${dependencies[each]}`])),
}
writeFileSync(join(out, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
cpSync(join(root, 'docs/typescript.md'), join(out, 'README.md'))
cpSync(join(root, 'LICENSE'), join(out, 'LICENSE'))
