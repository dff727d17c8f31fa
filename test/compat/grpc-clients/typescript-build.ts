// Bundles a TypeScript program of the contract with the client of a checkout, which may be that of a release.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'

/** @returns the command that runs it */
export function bundledProgram(root: string, file: 'main.mjs' | 'jobs.mjs'): string[] {
  // Other test files may be running their own copy.
  const outfile = join(root, '.tmp/programs', `${process.pid}-${file}`)
  buildSync({
    entryPoints: [join(root, 'test/compat/grpc-clients/typescript', file)],
    alias: { 'slotcast-client': join(root, 'src/client/index.ts') },
    outfile,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
  })
  process.on('exit', () => rmSync(outfile, { force: true }))
  return [process.execPath, outfile]
}
