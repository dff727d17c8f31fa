// Copies many short pieces between the same two buffers, as a batch of entries needs.
//
// `Buffer.copy` calls into the runtime, which takes longer than copying a few hundred bytes through DataViews. Making
// a view takes longer still, so this uses them only once the same buffers come again.

/** Pieces below one step are copied by a plain loop. */
const STEP_BYTES = 32
/** Above this many bytes the runtime is fastest. */
const VIEW_BYTES_MAX = 256

/** It keeps its last two buffers alive, so it should not outlive the batch. */
export class ByteCopier {
  #source: Uint8Array | null = null
  #target: Uint8Array | null = null
  #sourceView: DataView | null = null
  #targetView: DataView | null = null

  /** The buffers must not overlap, and `target` must have room. */
  copy(source: Uint8Array, from: number, to: number, target: Uint8Array, at: number): void {
    const length = to - from
    if (length < STEP_BYTES) {
      for (let i = 0; i < length; i += 1) target[at + i] = source[from + i] as number
    } else if (length <= VIEW_BYTES_MAX && source === this.#source && target === this.#target) {
      this.#sourceView ??= viewOf(source)
      this.#targetView ??= viewOf(target)
      copySteps(this.#sourceView, from, this.#targetView, at, length)
    } else {
      if (source !== this.#source) this.#sourceView = null
      if (target !== this.#target) this.#targetView = null
      this.#source = source
      this.#target = target
      target.set(source.subarray(from, to), at)
    }
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The last step overlaps the one before it, unless the length is a multiple of a step. */
function copySteps(source: DataView, from: number, target: DataView, at: number, length: number) {
  const last = length - STEP_BYTES
  for (let done = 0; done < last; done += STEP_BYTES)
    copyStep(source, from + done, target, at + done)
  copyStep(source, from + last, target, at + last)
}

function copyStep(source: DataView, from: number, target: DataView, at: number): void {
  target.setBigInt64(at, source.getBigInt64(from, true), true)
  target.setBigInt64(at + 8, source.getBigInt64(from + 8, true), true)
  target.setBigInt64(at + 16, source.getBigInt64(from + 16, true), true)
  target.setBigInt64(at + 24, source.getBigInt64(from + 24, true), true)
}
