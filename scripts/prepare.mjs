// npm's `prepare`: builds the package for `npm ci`, `npm pack`, and an installation from git.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'

const {
  npm_command: command,
  npm_config_global: isGlobal,
  _PACOTE_NO_PREPARE_: gitUrl,
} = process.env

/** A program that fails has said why, so no stack trace follows its message. */
function run(program, ...args) {
  const { status, error } = spawnSync(program, args, { stdio: ['ignore', 2, 2] })
  if (error !== undefined) throw error
  if (status !== 0) process.exit(status ?? 1)
}

// npm would leave a link to its temporary clone in the place of the package.
if (isGlobal === 'true' && gitUrl !== undefined) {
  console.error(
    'slotcast: npm cannot install a package that needs a build from git with --global, and has removed any installed version. Run `npm pack URL`, and then `npm install -g` with the file that it makes',
  )
  process.exit(1)
}

// npm also prepares a checkout at each `npx slotcast` in it, which runs the sources.
if (command !== 'exec' || !existsSync('lib')) {
  // After `npm ci --omit=dev`, or before any `npm ci`, the compilers are missing.
  if (!existsSync('node_modules/esbuild')) {
    const here = ['--global=false', '--dry-run=false', '--prefix', process.cwd()]
    run(
      'npm',
      'ci',
      ...here,
      '--include=dev',
      '--include=optional',
      '--ignore-scripts',
      '--no-audit',
    )
  }
  run('bin/node', 'scripts/package.mjs')
}
