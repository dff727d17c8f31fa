// npm's `prepare`: builds the package for `npm ci`, `npm pack`, and an installation from git. It runs on npm's Node.js.

import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'

const run = (program, ...args) => execFileSync(program, args, { stdio: ['ignore', 2, 2] })

// npm also prepares a checkout at each `npx slotcast` in it, which runs the sources.
const isNpxInCheckout = process.env.npm_command === 'exec' && existsSync('lib')

if (!isNpxInCheckout) {
  // With --global or --omit=dev, npm has not installed the compilers.
  if (!existsSync('node_modules/esbuild')) {
    const here = ['--global=false', '--location=project', '--prefix', process.cwd()]
    run('npm', 'ci', ...here, '--include=dev', '--include=optional', '--ignore-scripts', '--no-audit')
  }
  run('bin/node', 'scripts/package.mjs')
}
