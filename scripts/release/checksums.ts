// Lists the files of a release in the format that `sha256sum --check` reads.

import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { filesUnder } from './tools.ts'

export function writeChecksums(folder: string): void {
  const lines = filesUnder(folder).map(name => {
    const bytes = readFileSync(join(folder, name))
    return `${createHash('sha256').update(bytes).digest('hex')}  ${name}\n`
  })
  writeFileSync(join(folder, 'SHA256SUMS'), lines.join(''))
}
