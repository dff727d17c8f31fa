// Reads the directory of `--scripts`. Redis 7 does not tell the texts in its script cache.

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { OperationalError } from '../../base/errors.ts'
import { limits } from '../../base/limits.ts'
import { spellBytes } from '../../base/readable.ts'

/** The bytes of each `.lua` file as they are, since they make its SHA-1. @throws OperationalError CONFIG */
export function readScripts(directory: string): Buffer[] {
  try {
    const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter(name => /\.lua$/i.test(name))
      .sort()
      .map(name => join(directory, name))
    if (paths.length === 0) throw new Error(`${directory} has no .lua files`)
    if (paths.reduce((sum, path) => sum + statSync(path).size, 0) > limits.valueBytesMax)
      throw new Error(`the files have more than ${spellBytes(limits.valueBytesMax)}`)
    return paths.map(path => readFileSync(path))
  } catch (error) {
    throw new OperationalError('CONFIG', `--scripts: ${(error as Error).message}`, error)
  }
}
