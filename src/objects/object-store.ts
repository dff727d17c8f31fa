// The port for stores of objects that never change. An object is whole or absent, and durable once it is created.

import { OperationalError } from '../base/errors.ts'

export type ByteRange = { readonly offset: number; readonly length: number }

/** Names have `/` between folders. All methods reject with a `StoreError`. */
export interface ObjectStore {
  /** For messages: a path or a URL. */
  readonly location: string
  /** Writes the object, unless it exists. A write that had to be repeated, and finds its own bytes, has created it. */
  create(name: string, bytes: Uint8Array): Promise<'created' | 'exists'>
  /** Has fewer bytes than `range` if the object ends before. Null: there is no such object. */
  read(name: string, range?: ByteRange): Promise<Buffer | null>
  /**
   * What lies directly in a folder, in order, and without the folder's name. The name of a folder ends with `/`.
   *
   * @param folder empty, or ending with `/`
   * @param after  only later names
   */
  list(folder: string, after?: string): Promise<string[]>
  /** An object that is absent is no error. */
  remove(name: string): Promise<void>
}

/** The store does not answer, is full, or refuses. */
export class StoreError extends OperationalError {
  /** @param code CONFIG: waiting does not help */
  constructor(message: string, cause?: unknown, code: 'DISK' | 'CONFIG' = 'DISK') {
    super(code, message, cause)
  }
}

/** For `catch`. */
export function asStoreError(error: unknown): StoreError {
  if (error instanceof StoreError) return error
  throw error
}
