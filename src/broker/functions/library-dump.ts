// The payload of FUNCTION DUMP and FUNCTION RESTORE, in Redis' format (machine/encoding/rdb/payload.ts).
//
//   payload := (u8 0xf5, string of the code)*, u16 version, CRC-64 of all before

import { crc64 } from '../../machine/encoding/rdb/crc64.ts'
import { PayloadReader, PayloadWriter } from '../../machine/encoding/rdb/payload.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { LIBRARIES_BYTES_MAX, LIBRARIES_MAX } from '../../topology/library-table.ts'

const LIBRARY = 0xf5
/** The RDB versions of Redis 7.0, the first with functions, and of Redis 8.8. */
const VERSION_WRITTEN = 10
const VERSION_MAX = 14
const CHECKSUM_BYTES = 8
const FOOT_BYTES = 2 + CHECKSUM_BYTES

const damaged = fail('ERR DUMP payload version or checksum are wrong')
const tooLarge = fail(
  `ERR a payload may have at most ${LIBRARIES_MAX} libraries and ${LIBRARIES_BYTES_MAX} bytes`,
)

export function dumpOf(codes: readonly Buffer[]): Buffer {
  const parts = codes.map(code => {
    const writer = new PayloadWriter(LIBRARY)
    writer.word(code, 0, code.length)
    return writer.take()
  })
  const body = Buffer.concat([...parts, Buffer.of(VERSION_WRITTEN, 0)])
  return Buffer.concat([body, crc64(body)])
}

/** @returns copies of the libraries' code */
export function codesOf(payload: Buffer): readonly Buffer[] | ErrorReply {
  if (payload.length > LIBRARIES_BYTES_MAX) return tooLarge
  const end = payload.length - CHECKSUM_BYTES
  if (payload.length < FOOT_BYTES || payload.readUInt16LE(end - 2) > VERSION_MAX) return damaged
  if (!crc64(payload.subarray(0, end)).equals(payload.subarray(end))) return damaged
  // Compressed code is measured before it is expanded.
  const measured = read(new PayloadReader(payload, true))
  return 'kind' in measured ? measured : read(new PayloadReader(payload))
}

function read(reader: PayloadReader): readonly Buffer[] | ErrorReply {
  const codes: Buffer[] = []
  while (reader.left > 0) {
    if (reader.u8() !== LIBRARY) return fail('ERR given type is not a function')
    codes.push(Buffer.from(reader.string()))
    if (reader.flaw !== null) return fail('ERR the payload has a damaged library')
    if (codes.length > LIBRARIES_MAX || reader.expanded > LIBRARIES_BYTES_MAX) return tooLarge
  }
  return codes
}
