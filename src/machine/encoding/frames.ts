// The frames of which snapshots and exports of slots consist.
//
//   frame := u8 type, u32 length, payload          (little-endian)

import { Reader, type Writer } from '../../base/bytes.ts'

const HEAD_BYTES = 5

/** Frames that hold a state as of one entry, and are written later. */
export interface Frames {
  /** Writes the next frame. @returns false: none was left */
  write(writer: Writer): boolean
  /** Releases what is kept for the rest. */
  close?(): void
}

/** @returns where the frame begins, for `endFrame` */
export function beginFrame(writer: Writer, type: number): number {
  const from = writer.length
  writer.u8(type)
  writer.u32(0)
  return from
}

export function endFrame(writer: Writer, from: number): void {
  writer.patchU32(from + 1, writer.length - from - HEAD_BYTES)
}

/** One frame for each of `payloads`, which must not change. */
export function framesOf(type: number, payloads: readonly Uint8Array[]): Frames {
  let next = 0
  return {
    write(writer) {
      const payload = payloads[next]
      if (payload === undefined) return false
      next += 1
      const from = beginFrame(writer, type)
      writer.raw(payload)
      endFrame(writer, from)
      return true
    },
  }
}

/** The frames of all `parts`, in order. */
export function allFrames(parts: readonly Frames[]): Required<Frames> {
  let next = 0
  return {
    write(writer) {
      for (; next < parts.length; next += 1) if (parts[next]?.write(writer)) return true
      return false
    },
    close() {
      for (const part of parts) part.close?.()
    },
  }
}

/** Finds the frames in chunks of any size. */
export class FrameReader {
  /** The received bytes of an incomplete frame. */
  #parts: Buffer[] = []
  #bytes = 0
  /** Bytes needed before the frame can be read. */
  #needed = HEAD_BYTES

  get isBetweenFrames(): boolean {
    return this.#bytes === 0
  }

  /** A copy of the bytes after the last complete frame. */
  rest(): Buffer {
    return Buffer.concat(this.#parts)
  }

  /**
   * @param chunk the caller may reuse it
   * @param visit gets each complete frame. `frame` has its head too, and may point into `chunk`
   */
  read(chunk: Uint8Array, visit: (type: number, payload: Reader, frame: Buffer) => void): void {
    const more = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
    if (this.#bytes + more.length < this.#needed) {
      this.#parts.push(Buffer.from(more))
      this.#bytes += more.length
      return
    }
    const bytes = this.#parts.length === 0 ? more : Buffer.concat([...this.#parts, more])
    let at = 0
    for (;;) {
      this.#bytes = bytes.length - at
      this.#needed = HEAD_BYTES + (this.#bytes < HEAD_BYTES ? 0 : bytes.readUInt32LE(at + 1))
      if (this.#needed > this.#bytes) break
      const end = at + this.#needed
      visit(bytes[at] as number, new Reader(bytes, at + HEAD_BYTES, end), bytes.subarray(at, end))
      at = end
    }
    this.#parts = at < bytes.length ? [Buffer.from(bytes.subarray(at))] : []
  }
}
