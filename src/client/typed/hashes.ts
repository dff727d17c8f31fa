// Hashes.

import { checkFields } from '../arguments.ts'
import { itemsOf } from '../entry.ts'
import type { CallOptions, Executor } from '../executor.ts'
import type { Word } from '../session/call.ts'

export class Hashes {
  readonly #executor: Executor

  constructor(executor: Executor) {
    this.#executor = executor
  }

  /** @returns how many fields were new */
  set<F extends object & { readonly [Name in keyof F]: Word }>(
    key: Word,
    fields: F,
    options: CallOptions = {},
  ): Promise<number> {
    checkFields(fields)
    const args = ['HSET', key, ...Object.entries<Word>(fields).flat()]
    return this.#executor.execute(args, options) as Promise<number>
  }

  /** @returns null: there is no such field */
  get(key: Word, field: Word, options: CallOptions = {}): Promise<Buffer | null> {
    const bytes = { ...options, as: 'bytes' } as const
    return this.#executor.execute(['HGET', key, field], bytes) as Promise<Buffer | null>
  }

  /** @returns the values by the names of their fields, which are read as UTF-8 */
  async getAll(key: Word, options: CallOptions = {}): Promise<Map<string, Buffer>> {
    const bytes = { ...options, as: 'bytes' } as const
    const flat = itemsOf(await this.#executor.execute(['HGETALL', key], bytes))
    const fields = new Map<string, Buffer>()
    for (let i = 0; i < flat.length; i += 2) fields.set(String(flat[i]), flat[i + 1] as Buffer)
    return fields
  }

  /** @returns how many existed */
  remove(key: Word, fields: readonly Word[], options: CallOptions = {}): Promise<number> {
    return this.#executor.execute(['HDEL', key, ...fields], options) as Promise<number>
  }

  /** @returns the new value */
  increment(key: Word, field: Word, by = 1, options: CallOptions = {}): Promise<number> {
    return this.#executor.execute(['HINCRBY', key, field, by], options) as Promise<number>
  }

  size(key: Word, options: CallOptions = {}): Promise<number> {
    return this.#executor.execute(['HLEN', key], options) as Promise<number>
  }
}
