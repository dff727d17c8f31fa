// Keeps byte strings on disk for as long as a tool runs.
//
// They share one file, which loses its name at once. So nobody else can open it, and its space returns however the
// process ends.

import { randomUUID } from 'node:crypto'
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { OperationalError } from '../base/errors.ts'

const PAGE_BYTES = 64 * 1024

/** Its methods throw OperationalError DISK or DISK_FULL. */
export class ScratchFile {
  readonly #directory: string
  readonly #remedy: string
  /** The offsets of the pages of each string. */
  readonly #pages = new Map<string, number[]>()
  readonly #free: number[] = []
  #end = 0
  /** Null: nothing was written yet. */
  #descriptor: number | null = null

  /** @param remedy how the user names another directory */
  constructor(directory: string, remedy: string) {
    this.#directory = directory
    this.#remedy = remedy
  }

  has(name: string): boolean {
    return this.#pages.has(name)
  }

  write(name: string, bytes: Buffer): void {
    this.remove(name)
    const pages: number[] = []
    this.#use(descriptor => {
      for (let at = 0; at < bytes.length;) {
        const within = at % PAGE_BYTES
        if (within === 0) pages.push(this.#free.pop() ?? this.#grow())
        const length = Math.min(PAGE_BYTES - within, bytes.length - at)
        at += writeSync(descriptor, bytes, at, length, (pages.at(-1) as number) + within)
      }
    })
    this.#pages.set(name, pages)
  }

  /** Returns less than `length` bytes if there is no such string. */
  read(name: string, offset: number, length: number): Buffer {
    const pages = this.#pages.get(name) ?? []
    const bytes = Buffer.allocUnsafeSlow(length)
    let at = 0
    this.#use(descriptor => {
      for (let count = 1; at < length && count > 0; at += count) {
        const page = pages[Math.floor((offset + at) / PAGE_BYTES)]
        if (page === undefined) return
        const within = (offset + at) % PAGE_BYTES
        const wanted = Math.min(PAGE_BYTES - within, length - at)
        count = readSync(descriptor, bytes, at, wanted, page + within)
      }
    })
    return bytes.subarray(0, at)
  }

  remove(name: string): void {
    for (const page of this.#pages.get(name) ?? []) this.#free.push(page)
    this.#pages.delete(name)
  }

  /** Removes all strings, and frees their space. */
  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor)
    this.#descriptor = null
    this.#pages.clear()
    this.#free.length = 0
    this.#end = 0
  }

  #grow(): number {
    this.#end += PAGE_BYTES
    return this.#end - PAGE_BYTES
  }

  #use(work: (descriptor: number) => void): void {
    try {
      if (this.#descriptor === null) {
        const path = join(this.#directory, `slotcast-${randomUUID()}`)
        this.#descriptor = openSync(path, 'wx+', 0o600)
        unlinkSync(path)
      }
      work(this.#descriptor)
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      const isFull = code === 'ENOSPC' || code === 'EDQUOT' || code === 'EFBIG'
      const what = isFull ? 'has no room for' : 'cannot hold'
      const text = `${this.#directory} ${what} the old entries of streams (${message}): ${this.#remedy}`
      throw new OperationalError(isFull ? 'DISK_FULL' : 'DISK', text, error)
    }
  }
}
