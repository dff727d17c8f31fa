// Hands the output of a call to its HTTP/2 stream in pieces, as the connection has room for them
// (server/client-liveness.ts).
//
// HTTP/2 sends a ping ahead of all output that it has. So a piece waits until the one before was written.

import { Writable } from 'node:stream'
import { type ClientLiveness, PING_BYTES } from '../client-liveness.ts'

export function inPieces(stream: Writable, liveness: ClientLiveness): Writable {
  /** What is being written, last first. */
  let rest: Buffer[] = []
  let done = (): void => {}
  const writePiece = (): void => {
    if (!stream.writable || pieces.destroyed) return
    const parts = takePiece(rest)
    liveness.sending(parts.reduce((sum, part) => sum + part.length, 0))
    stream.cork()
    for (const [i, part] of parts.entries())
      stream.write(part, i === parts.length - 1 ? written : undefined)
    stream.uncork()
  }
  const written = (): void => (rest.length === 0 ? done() : liveness.whenRoom(writePiece))
  const pieces: Writable = new Writable({
    writev(chunks, callback) {
      rest = chunks.map(({ chunk }) => chunk as Buffer).reverse()
      done = () => {
        done = () => {}
        callback()
      }
      liveness.whenRoom(writePiece)
    },
    final(callback) {
      stream.end()
      callback()
    },
  })
  // As with the stream itself, each write gets its callback.
  stream.once('close', () => {
    liveness.forget(writePiece)
    rest = []
    pieces.destroy()
    done()
  })
  return pieces
}

/** Takes up to PING_BYTES from the end of `rest`. */
function takePiece(rest: Buffer[]): Buffer[] {
  const parts: Buffer[] = []
  for (let room = PING_BYTES; room > 0 && rest.length > 0;) {
    const bytes = rest.pop() as Buffer
    parts.push(bytes.subarray(0, room))
    if (bytes.length > room) rest.push(bytes.subarray(room))
    room -= bytes.length
  }
  return parts
}
