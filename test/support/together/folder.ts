// Runs many test files in one process, each file as a suite.
//
// Many files take longer to load the sources, and to have them optimized, than to test them. So scripts/test.mjs leaves
// these out of its patterns, and runs the files beside this one. Their tests cannot use `await` at the top level, and
// must undo what they change in the process.

import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { describe } from 'node:test'

const ROOT = join(import.meta.dirname, '../../..')
// Unlike `import`, it runs a file at once, so the file's tests and hooks belong to the suite.
const load = createRequire(import.meta.url)

/** @param names a pattern for those of its files, without `.test.ts` */
export function runFolder(folder: string, names = '**/*'): void {
  const files = globSync(`${folder}/${names}.test.ts`, { cwd: ROOT }).sort()
  assert.ok(files.length > 0, `${folder} has no tests`)
  for (const file of files) describe(file, () => void load(join(ROOT, file)))
}
