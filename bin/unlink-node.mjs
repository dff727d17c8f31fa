// Runs after an installation, and leaves the project that installed Slotcast on its own Node.js.
//
// npm links the programs of all hoisted packages into the project's node_modules/.bin. With the Node.js that Slotcast
// depends on among them, every script of the project would run on that one. bin/node needs no link.

import { readFileSync, readlinkSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const modules = dirname(root)
const manifestOf = folder => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))

try {
  const link = join(modules, '.bin/node')
  const [, owner] = readlinkSync(link).split('/')
  const { dependencies, devDependencies, optionalDependencies } = manifestOf(dirname(modules))
  const isWanted = owner in { ...dependencies, ...devDependencies, ...optionalDependencies }
  const isOurs = owner in manifestOf(root).optionalDependencies
  if (basename(modules) === 'node_modules' && isOurs && !isWanted) rmSync(link)
} catch {
  // There is no such link in a checkout, or after a global installation.
}
