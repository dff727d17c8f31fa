// Reads and writes a plain socket past its stream, which costs more than a short command does.
//
// Node.js offers `onread` only for sockets that connect, and keeps the descriptor to itself. So this relies on fields
// that it does not document. Where they are missing, and with TLS, the stream does the work.

import { writeSync } from 'node:fs'
import { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'

type Handle = { readonly fd?: number; useUserBuffer?(buffer: Buffer): void }

/** Short chunks share a slab. An idle connection keeps that of its last one, so slabs are small. */
const SLAB_BYTES = 4096
const SHORT_BYTES_MAX = 512

const fields = Object.getOwnPropertySymbols(new Socket())
const BUFFER = fields.find(({ description }) => description === 'kBuffer')
const ON_READ = fields.find(({ description }) => description === 'kBufferCb')

/** All sockets read into it. */
const input = Buffer.allocUnsafeSlow(64 * 1024)
let slab = Buffer.allocUnsafeSlow(SLAB_BYTES)
let slabUsed = 0

/** Null: the socket is encrypted or closed. */
function handleOf(socket: Socket & { readonly _handle?: Handle | null }): Handle | null {
  const { _handle: handle = null } = socket
  return socket instanceof TLSSocket ? null : handle
}

function allocate(length: number): Buffer {
  if (length > SHORT_BYTES_MAX) return Buffer.allocUnsafeSlow(length)
  if (slabUsed + length > SLAB_BYTES) {
    slab = Buffer.allocUnsafeSlow(SLAB_BYTES)
    slabUsed = 0
  }
  slabUsed += length
  return slab.subarray(slabUsed - length, slabUsed)
}

/** Like `socket.on('data', take)`. */
export function readDirectly(socket: Socket, take: (chunk: Buffer) => void): void {
  socket.on('data', take)
  const handle = handleOf(socket)
  if (BUFFER === undefined || ON_READ === undefined || handle?.useUserBuffer === undefined) return
  const onRead = (length: number): boolean => {
    const chunk = allocate(length)
    input.copy(chunk, 0, 0, length)
    if (socket.readableFlowing !== true || socket.readableLength > 0) return socket.push(chunk)
    take(chunk)
    return true
  }
  // Its own `pause` would stop reading at once, and not notice that the client leaves.
  Object.assign(socket, { [BUFFER]: input, [ON_READ]: onRead, pause: Duplex.prototype.pause })
  handle.useUserBuffer(input)
}

export class DirectOutput {
  readonly #socket: Socket
  /** Asking the handle for it takes a call into Node.js. -1: there is none. */
  readonly #descriptor: number

  constructor(socket: Socket) {
    this.#socket = socket
    this.#descriptor = handleOf(socket)?.fd ?? -1
  }

  /**
   * Writes as many of the first `length` bytes as the system takes at once. The stream must have no write under way.
   *
   * @returns how many. The caller gives the rest to the stream, which waits for room or reports the error
   */
  write(bytes: Buffer, length: number): number {
    // The number of a closed socket may belong to a file by now.
    if (this.#descriptor < 0 || this.#socket.destroyed) return 0
    try {
      return writeSync(this.#descriptor, bytes, 0, length)
    } catch {
      return 0
    }
  }
}
