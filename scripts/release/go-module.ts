// The Go module of a release.
//
// Go downloads only modules whose path begins with a host. So the module `slotcast` is released as a folder, for a
// `replace` directive. With a public address, a copy of it gets a path below that address, and can be downloaded.

import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { VERSION } from '../../src/base/version.ts'
import { copyLicence, copySources, filesUnder, run, withTemporaryFolder } from './tools.ts'

const MODULE = 'slotcast'
/** A host with a dot and without a port, and then path elements that neither begin nor end with a dot. */
const ADDRESS = /^[a-z\d][a-z\d-]*(\.[a-z\d-]+)+(\/[\w-]+(\.[\w-]+)*)*$/
const IMPORT_DECLARATION = /^import (\([^)]*\)|.*)/gm
const OWN_IMPORT = /"slotcast(?=["/])/g

/** @param address where the project is public, with or without `https://` */
export function goModulePath(address: string): string {
  const bare = address.replace(/^https:\/\//, '').replace(/(\.git)?\/?$/, '')
  if (ADDRESS.test(bare)) return `${bare}/go/${MODULE}`
  throw new Error(
    `the address must be HOST or HOST/PATH, where the host is in lower case, and has a dot and no port. It is '${address}'`,
  )
}

/** Changes only import declarations, since other strings, such as the scheme of a URL, also say "slotcast". */
export function withImportsOf(modulePath: string, source: string): string {
  return source.replace(IMPORT_DECLARATION, imports =>
    imports.replace(OWN_IMPORT, `"${modulePath}`),
  )
}

export function writeGoModule(out: string): void {
  const module = join(out, MODULE)
  copySources('clients/go', module, ':!*_test.go', ':!generate.sh', ':!.gitattributes')
  copyLicence(module)
}

/** Adds a tree that GOPROXY can name to the folder that `writeGoModule` has filled. */
export function writeGoProxy(out: string, modulePath: string): void {
  const version = `v${VERSION}`
  // A proxy spells capitals in this way, for file systems that ignore case.
  const escaped = modulePath.replace(/[A-Z]/g, letter => `!${letter.toLowerCase()}`)
  const versions = join(out, 'proxy', escaped, '@v')
  mkdirSync(versions, { recursive: true })
  withTemporaryFolder(archive => {
    const module = join(archive, `${modulePath}@${version}`)
    cpSync(join(out, MODULE), module, { recursive: true })
    renameModule(module, modulePath)
    cpSync(join(module, 'go.mod'), join(versions, `${version}.mod`))
    // Entries for folders would give the module another hash than it has when Go fetches it from git.
    run(archive, 'zip', '-qrXD', join(versions, `${version}.zip`), '.')
  })
  writeFileSync(join(versions, `${version}.info`), `${JSON.stringify({ Version: version })}\n`)
  writeFileSync(join(versions, 'list'), `${version}\n`)
}

function renameModule(folder: string, modulePath: string): void {
  const rewrite = (name: string, change: (text: string) => string): void =>
    writeFileSync(join(folder, name), change(readFileSync(join(folder, name), 'utf8')))
  rewrite('go.mod', text => text.replace(/^module .*/m, `module ${modulePath}`))
  for (const name of filesUnder(folder).filter(name => name.endsWith('.go')))
    rewrite(name, text => withImportsOf(modulePath, text))
  // The new paths sort differently among the imports.
  run(folder, 'gofmt', '-w', '.')
}
