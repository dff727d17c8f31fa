// Objects as the files of a directory, which only their owner can read.

import { randomUUID } from 'node:crypto'
import { link, mkdir, open, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type ByteRange, type ObjectStore, StoreError } from './object-store.ts'

const DRAFT = '.partial'
/** An older draft is from a process that was killed. */
const DRAFT_MS_MAX = 60 * 60_000
/** Far above any object that Slotcast writes. */
const READ_BYTES_MAX = 256 * 1024 * 1024

const codeOf = (error: unknown): unknown => (error as NodeJS.ErrnoException).code

export class DirectoryStore implements ObjectStore {
  readonly location: string
  /** Folders that this process has made durable, and cleared of old drafts. */
  readonly #prepared = new Set<string>()

  constructor(path: string) {
    this.location = path
  }

  create(name: string, bytes: Uint8Array): Promise<'created' | 'exists'> {
    const path = join(this.location, name)
    const draft = `${path}.${randomUUID()}${DRAFT}`
    return this.#try(`write ${path}`, async () => {
      await this.#prepare(dirname(path))
      try {
        await writeFile(draft, bytes, { flag: 'wx', mode: 0o600, flush: true })
        // Unlike a rename, a link never replaces a file.
        const outcome = await link(draft, path).then(
          () => 'created' as const,
          error => (codeOf(error) === 'EEXIST' ? ('exists' as const) : Promise.reject(error)),
        )
        await syncFolder(dirname(path))
        return outcome
      } finally {
        await rm(draft, { force: true })
      }
    })
  }

  read(name: string, range?: ByteRange): Promise<Buffer | null> {
    const path = join(this.location, name)
    return this.#try(`read ${path}`, async () => {
      await using file = await unlessAbsent(open(path, 'r'))
      if (file === null) return null
      const { offset, length } = range ?? { offset: 0, length: READ_BYTES_MAX }
      const { size } = await file.stat()
      const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, size - offset)))
      for (let at = 0; at < bytes.length;) {
        const { bytesRead } = await file.read(bytes, at, bytes.length - at, offset + at)
        if (bytesRead === 0) return bytes.subarray(0, at)
        at += bytesRead
      }
      return bytes
    })
  }

  list(folder: string, after = ''): Promise<string[]> {
    const path = join(this.location, folder)
    return this.#try(`list ${path}`, async () => {
      const entries = await unlessAbsent(readdir(path, { withFileTypes: true }))
      return (entries ?? [])
        .map(entry => (entry.isDirectory() ? `${entry.name}/` : entry.name))
        .filter(name => name > after && !name.endsWith(DRAFT))
        .sort()
    })
  }

  remove(name: string): Promise<void> {
    const path = join(this.location, name)
    return this.#try(`remove ${path}`, () => rm(path, { force: true }))
  }

  async #prepare(folder: string): Promise<void> {
    const first = await mkdir(folder, { recursive: true, mode: 0o700 })
    if (first === undefined && this.#prepared.has(folder)) return
    // An earlier process may have made the folders, and died before their sync.
    const top = first !== undefined && first.length <= this.location.length ? first : null
    const last = top === null ? this.location : dirname(top)
    for (let at = folder; at.length > last.length; at = dirname(at)) await syncFolder(dirname(at))
    for (const name of await readdir(folder)) {
      const draft = name.endsWith(DRAFT) ? await unlessAbsent(stat(join(folder, name))) : null
      if (draft !== null && Date.now() - draft.mtimeMs > DRAFT_MS_MAX)
        await rm(join(folder, name), { force: true })
    }
    this.#prepared.add(folder)
  }

  async #try<T>(what: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      // Node.js ends its message with the call and the path, which may be that of a draft.
      const reason = (error as Error).message.replace(/, \w+ '.*$/s, '')
      throw new StoreError(`cannot ${what}: ${reason}`, error)
    }
  }
}

async function syncFolder(path: string): Promise<void> {
  await using folder = await open(path, 'r')
  await folder.sync()
}

function unlessAbsent<T>(work: Promise<T>): Promise<T | null> {
  return work.catch(error => (codeOf(error) === 'ENOENT' ? null : Promise.reject(error)))
}
