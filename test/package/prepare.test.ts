// `npm pack` in a clone without dependencies. A project with one small dependency stands in for the checkout.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { ROOT } from './newcomer.ts'

const FILES = {
  'package.json': JSON.stringify({
    name: 'project',
    version: '1.0.0',
    files: ['lib'],
    scripts: { prepare: 'node scripts/prepare.mjs' },
    devDependencies: { esbuild: 'file:compiler' },
  }),
  'compiler/package.json': JSON.stringify({ name: 'esbuild', version: '1.0.0' }),
  'compiler/index.js': '',
  'scripts/package.mjs': `import 'esbuild'
    import { cpSync } from 'node:fs'
    cpSync('compiler/index.js', 'lib/built.js')`,
}

test('npm pack first installs the compilers, also where dev dependencies are omitted', t => {
  const cwd = mkdtempSync(join(tmpdir(), 'slotcast-prepare-'))
  t.after(() => rmSync(cwd, { recursive: true }))
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), text)
  }
  cpSync(join(ROOT, 'scripts/prepare.mjs'), join(cwd, 'scripts/prepare.mjs'))
  mkdirSync(join(cwd, 'bin'))
  symlinkSync(process.execPath, join(cwd, 'bin/node'))
  const env = { ...process.env, npm_config_omit: 'dev', npm_config_offline: 'true' }
  const npm = (...args: string[]) =>
    execFileSync('npm', args, { cwd, env, encoding: 'utf8', stdio: 'pipe' })
  npm('install', '--package-lock-only', '--ignore-scripts')
  assert.match(npm('pack', '--dry-run', '--json'), /lib\/built\.js/)
})
