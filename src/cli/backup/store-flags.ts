// Opens the store that a command names.

import { rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { Catalog } from '../../backup/store/catalog.ts'
import { pathOfFlag, textOfFlag } from '../../config/command-line.ts'
import { tidied } from '../../config/written.ts'
import { CachingStore } from '../../objects/caching-store.ts'
import { DirectoryStore } from '../../objects/directory-store.ts'
import type { ObjectStore } from '../../objects/object-store.ts'
import { refuse } from '../ctl/output/output.ts'
import { shellWord } from '../ctl/shell-words.ts'

export type StoreFlags = {
  readonly s3Endpoint?: string
  readonly s3Region?: string
  readonly cluster?: string
  readonly singleAgent?: boolean
  readonly workDir?: string
}

/** The command that waits for a store. */
type Caller = { readonly say: (text: string) => void; readonly signal?: AbortSignal | undefined }

export function workDirOf({ workDir }: StoreFlags): string | undefined {
  return workDir === undefined ? undefined : resolve(pathOfFlag('--work-dir', workDir))
}

/** @throws OperationalError CONFIG */
export async function openStore(
  written: string,
  flags: StoreFlags,
  _caller: Caller,
): Promise<ObjectStore> {
  const [, scheme, rest = ''] = /^([a-z][a-z\d+.-]*):\/\/(.*)$/is.exec(tidied(written)) ?? []
  if (scheme === undefined) {
    // An unset variable of a script must not mean the working directory.
    if (tidied(written) === '')
      refuse('the store is empty: give a directory, or s3://BUCKET/PREFIX')
    if (/^s3:/i.test(tidied(written))) refuse('a store in S3 is written s3://BUCKET/PREFIX')
    if (flags.s3Endpoint !== undefined || flags.s3Region !== undefined)
      refuse('--s3-endpoint and --s3-region need a store such as s3://BUCKET/PREFIX')
    return new DirectoryStore(resolve(pathOfFlag('the store', written)))
  }
  if (scheme.toLowerCase() !== 's3')
    refuse(
      'a store is a directory or s3://BUCKET/PREFIX. The URL of a server goes in --s3-endpoint',
    )
  // The errors do not repeat the text, which may have a secret.
  const [bucket = '', ...folders] = rest.split('/')
  if (bucket.includes('@')) refuse('a store takes no login: set the AWS variables for credentials')
  if (!/^[\w.-]+$/.test(bucket)) refuse('the store needs the name of a bucket: s3://BUCKET/PREFIX')
  // Servers and proxies disagree on what these mean in a name.
  if (folders.some(folder => /^\.\.?$/.test(folder))) refuse('a prefix in S3 cannot have . or ..')
  const { S3Store } = await import('../../objects/s3-store.ts')
  return new S3Store({
    bucket,
    prefix: folders.flatMap(folder => (folder === '' ? [] : `${folder}/`)).join(''),
    endpoint: flags.s3Endpoint === undefined ? undefined : endpointOf(flags.s3Endpoint),
    region: flags.s3Region === undefined ? undefined : textOfFlag('--s3-region', flags.s3Region),
    isConditional: flags.singleAgent !== true,
  })
}

function endpointOf(written: string): string {
  const url = URL.parse(textOfFlag('--s3-endpoint', written))
  if (url === null || !['http:', 'https:'].includes(url.protocol))
    refuse('--s3-endpoint must begin with https:// or http://')
  if (url.username + url.password !== '')
    refuse('--s3-endpoint takes no login: set the AWS variables')
  return url.href
}

/** Runs `work` on the backup of the one cluster that the flags mean. @throws Refused, OperationalError */
export async function withCatalog<T>(
  written: string,
  flags: StoreFlags,
  caller: Caller,
  work: (catalog: Catalog) => Promise<T>,
): Promise<T> {
  const catalog = await Catalog.of(await openStore(written, flags, caller), clusterOf(flags))
  const workDir = workDirOf(flags)
  if (workDir === undefined) return work(catalog)
  const folder = `slotcast-downloads-${catalog.cluster}`
  const copies = join(workDir, folder)
  const store = new CachingStore(catalog.store, new DirectoryStore(copies))
  try {
    return await work(new Catalog(store, catalog.cluster))
  } finally {
    await rm(copies, { recursive: true, force: true }).catch(() => {})
  }
}

export function clusterOf({ cluster }: StoreFlags): string | null {
  return cluster === undefined ? null : textOfFlag('--cluster', cluster).toLowerCase()
}

/** The words that name the same store to another command. */
export function storeWords(written: string, flags: StoreFlags): string[] {
  const named = {
    '--s3-endpoint': flags.s3Endpoint,
    '--s3-region': flags.s3Region,
    '--cluster': flags.cluster,
  }
  const pairs = Object.entries(named).filter(([, value]) => value !== undefined)
  return [written, ...(pairs.flat() as string[])]
}

/** The same for a shell. Every second word is a flag, which needs no quotes. */
export function storeText(written: string, flags: StoreFlags): string {
  return storeWords(written, flags)
    .map((word, i) => (i % 2 === 1 ? word : shellWord(word)))
    .join(' ')
}
