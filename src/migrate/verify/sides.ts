// Ordinary reads of one key at the source and at the target, with replies in one form.

import { OperationalError } from '../../base/errors.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { spellKey } from '../../base/readable.ts'
import { slotOf } from '../../base/slot.ts'
import type { Executor } from '../../client/executor.ts'
import { Pairs } from '../../client/session/value.ts'
import type { Selection } from '../selection.ts'
import type { Word } from '../source/resp-client.ts'
import { keyCounts } from '../source/scan.ts'
import { ServerReader } from '../source/server-reader.ts'
import type { Primary, Source } from '../source/source.ts'

/** Strings have one character for each byte. Numbers are strings too, and maps are names and values in turn. */
export type Plain = string | null | readonly Plain[]

type Read = (args: readonly Word[]) => Promise<Plain>

export type KeyReads = {
  readonly key: Buffer
  readonly source: Read
  readonly target: Read
  /** Sends one command to both. */
  both(args: readonly Word[]): Promise<[source: Plain, target: Plain]>
}

/** A key with the source's database, as `3:name` with one character for each byte. */
export type KeyId = string

export function keyId(database: number, key: Buffer): KeyId {
  return `${database}:${key.latin1Slice()}`
}

export function parseKeyId(id: KeyId): { readonly database: number; readonly key: Buffer } {
  const colon = id.indexOf(':')
  return { database: Number(id.slice(0, colon)), key: bytesOf(id.slice(colon + 1)) }
}

export function bytesOf(text: Plain | undefined): Buffer {
  return Buffer.from(`${text}`, 'latin1')
}

export function listOf(reply: Plain | undefined): readonly Plain[] {
  return Array.isArray(reply) ? reply : []
}

export function recordOf(reply: Plain | undefined): Map<string, Plain> {
  const items = listOf(reply)
  const record = new Map<string, Plain>()
  for (let i = 0; i + 1 < items.length; i += 2) record.set(`${items[i]}`, items[i + 1] ?? null)
  return record
}

export function plain(value: unknown): Plain {
  if (value === null) return null
  if (Buffer.isBuffer(value)) return value.latin1Slice()
  if (value instanceof Pairs) return value.items.map(plain)
  return Array.isArray(value) ? value.map(plain) : `${value}`
}

export class Sides {
  readonly source: Source
  readonly selection: Selection
  readonly primaries: readonly Primary[]
  readonly #openTarget: (database: number) => Promise<Executor>
  readonly #sources = new Map<string, ServerReader>()
  readonly #targets = new Map<number, Promise<Executor>>()

  /** @param openTarget is called once for each database. The caller closes what it returns */
  constructor(
    source: Source,
    primaries: readonly Primary[],
    selection: Selection,
    openTarget: (database: number) => Promise<Executor>,
  ) {
    this.source = source
    this.primaries = primaries
    this.selection = selection
    this.#openTarget = openTarget
  }

  /** A connection to a server of the source, in that database. */
  server(address: string, database = 0): ServerReader {
    return getOrMake(
      this.#sources,
      `${address} ${database}`,
      () => new ServerReader(this.source, address, database),
    )
  }

  /** The numbers of keys in those databases of a server that come along. */
  async keyCounts(address: string): Promise<(readonly [database: number, count: number])[]> {
    return [...(await keyCounts(this.server(address)))].filter(([database]) =>
      this.selection.includes(database),
    )
  }

  target(database = 0): Promise<Executor> {
    return getOrMake(this.#targets, database, this.#openTarget)
  }

  async readsOf(id: KeyId): Promise<KeyReads> {
    const { database, key } = parseKeyId(id)
    const server = this.server(this.#primaryOf(key).address, database)
    const executor = await this.target(this.selection.databaseOf(database))
    const source: Read = args => server.send(args).then(plain)
    const target: Read = args => executor.execute(args, { as: 'bytes', key }).then(plain)
    return {
      key,
      source,
      target,
      both: args => Promise.all([source(args), target(args)]),
    }
  }

  #primaryOf(key: Buffer): Primary {
    const slot = slotOf(key)
    const primary = this.primaries.find(
      ({ slots }) => slots?.some(([first, last]) => first <= slot && slot <= last) ?? true,
    )
    if (primary !== undefined) return primary
    throw new OperationalError('PEER', `no primary of the source has the slot of ${spellKey(key)}`)
  }

  /** Closes the connections to the source. Reads that wait there fail. */
  close(): void {
    for (const server of this.#sources.values()) server.close()
  }
}
