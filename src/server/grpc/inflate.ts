// Decompresses a message of a gRPC client, and counts the bytes that come out.
//
// A kilobyte may become a megabyte, and a client may send thousands of messages at once.

import { createGunzip, createInflate } from 'node:zlib'
import { status as codes } from '@grpc/grpc-js'
import type { GrpcFailure } from '../../grpc/grpc-message.ts'

/**
 * @param isGzip otherwise it is `deflate`
 * @param bytesMax most bytes of the decompressed message
 * @param take counts decompressed bytes. @returns false when there is no room: the client was cut off
 * @param done gets the message, or why the call must end
 */
export function inflate(
  message: Buffer,
  isGzip: boolean,
  bytesMax: number,
  take: (bytes: number) => boolean,
  done: (refusal: GrpcFailure | null, inflated: Buffer) => void,
): void {
  const stream = isGzip ? createGunzip() : createInflate()
  const parts: Buffer[] = []
  let length = 0
  const refuse = (code: codes, details: string): void => {
    stream.destroy()
    done({ code, details }, message)
  }
  stream.on('data', (part: Buffer) => {
    length += part.length
    if (length > bytesMax)
      refuse(codes.RESOURCE_EXHAUSTED, `a message is over ${bytesMax} bytes once it is inflated`)
    else if (take(part.length)) parts.push(part)
    else refuse(codes.RESOURCE_EXHAUSTED, 'too much was sent')
  })
  stream.on('error', () => refuse(codes.INTERNAL, 'a compressed message is malformed'))
  stream.on('end', () => done(null, Buffer.concat(parts, length)))
  stream.end(message)
}
