// `slotcast ctl bundle`: writes what bundle-files.ts collects into one archive.

import { createWriteStream, existsSync, openSync, rmSync, statSync } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { pack } from 'tar-stream'
import { AnyNode } from '../any-node.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { refuse, show } from '../output/output.ts'
import { safeText } from '../output/untrusted.ts'
import { collect } from './bundle-files.ts'

const OWNER_ONLY = 0o600

export const BUNDLE_COMMANDS: Readonly<Record<string, ControlCommand>> = { bundle }

async function bundle(flags: ControlFlags, [given]: string[]): Promise<void> {
  const name = `slotcast-bundle-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}`
  const path = given ?? `${name}.tar.gz`
  if (existsSync(path) && !statSync(path).isFile()) refuse(`${path} is not a file`)
  if (existsSync(path) && !flags.force) refuse(`${path} exists: --force replaces it`)
  const { files, missing } = await collect(await AnyNode.at(flags.address))
  await writeArchive(path, name, files, flags.force === true)
  show(flags, { path, files: [...files.keys()], missing }, () =>
    [
      `Wrote ${path} with ${files.size} files.`,
      ...(missing.length > 0 ? ['Not included:'] : []),
      ...missing.map(line => `  ${safeText(line)}`),
      'It has no passwords and no payloads. It has addresses, and the names of keys, groups, consumers and users.',
    ].join('\n'),
  )
}

/** @param folder the one folder in the archive */
async function writeArchive(
  path: string,
  folder: string,
  files: ReadonlyMap<string, string>,
  replaces: boolean,
): Promise<void> {
  let isMade = false
  try {
    // A file that is there would keep its mode.
    if (replaces) rmSync(path, { force: true })
    const fd = openSync(path, 'wx', OWNER_ONLY)
    isMade = true
    const archive = pack()
    for (const [name, text] of files)
      archive.entry({ name: `${folder}/${name}`, mode: OWNER_ONLY }, text)
    archive.finalize()
    await pipeline(archive, createGzip(), createWriteStream(path, { fd }))
  } catch (error) {
    if (isMade) rmSync(path, { force: true })
    refuse(`the bundle cannot be written: ${(error as Error).message}`)
  }
}
