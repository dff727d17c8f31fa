// All state of Lua between two runs. It fits every instance.

import { ADDRESS, REGION } from './layout.ts'

/** Smaller free regions are copied, since each part costs a call. */
const GAP_BYTES_MIN = 1024

type Part = { readonly at: number; readonly bytes: Uint8Array }

export class Image {
  readonly #data: Uint8Array
  readonly #heap: Uint8Array
  /** The image without the module's constants and its large free regions: about half of it, for a long script. */
  readonly #inUse: Part[]

  constructor(memory: Uint8Array, heapEnd: number) {
    this.#data = new Uint8Array(memory.subarray(0, ADDRESS.dataEnd))
    this.#heap = new Uint8Array(memory.subarray(ADDRESS.heap, heapEnd))
    this.#inUse = [
      { at: 0, bytes: this.#data.subarray(0, ADDRESS.constants) },
      { at: ADDRESS.constantsEnd, bytes: this.#data.subarray(ADDRESS.constantsEnd) },
      ...partsInUse(this.#heap),
    ]
  }

  get size(): number {
    return this.#data.length + this.#heap.length
  }

  get heapEnd(): number {
    return ADDRESS.heap + this.#heap.length
  }

  copyTo(memory: Uint8Array): void {
    memory.set(this.#data, 0)
    memory.set(this.#heap, ADDRESS.heap)
  }

  /** Leaves free memory as it is. */
  copyUsedTo(memory: Uint8Array): void {
    for (const { at, bytes } of this.#inUse) memory.set(bytes, at)
  }
}

function partsInUse(heap: Uint8Array): Part[] {
  const words = new Uint32Array(heap.buffer, 0, heap.length >> 2)
  const parts: Part[] = []
  let from = 0
  const add = (to: number) =>
    parts.push({ at: ADDRESS.heap + from, bytes: heap.subarray(from, to) })
  for (let at = 0, size = words[0] ?? 0; size > 0; at += size, size = words[at >> 2] ?? 0) {
    const tail = at + size - REGION.tailBytes
    if (size < GAP_BYTES_MIN || words[tail >> 2] !== (size | REGION.freeBit)) continue
    add(at + REGION.freeHeadBytes)
    from = tail
  }
  add(heap.length)
  return parts
}
