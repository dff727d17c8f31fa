// Bounds the number of fields in a request. 32 MB have room for 16 million, and each becomes an object.

import { BinaryReader } from '@bufbuild/protobuf/wire'
import type { ServiceDefinition } from '@grpc/grpc-js'

/** Tags, lengths and numbers of one request. 200,000 stream IDs have 800,000. */
const NUMBERS_MAX = 1 << 20

const BRIEF_BYTES_MAX = 64 * 1024

/** A request has more. Its call ends with INVALID_ARGUMENT. */
export class TooManyParts extends Error {
  override readonly name = 'TooManyParts'

  constructor() {
    super(`the request has over ${NUMBERS_MAX} tags, lengths and numbers`)
  }
}

/** Wraps a service so that the number of fields in its requests is limited. */
export function bounded(service: object): ServiceDefinition {
  // A shorter request cannot have more.
  return reading(service, (bytes, read) =>
    bytes.length <= NUMBERS_MAX ? read(bytes) : readWithin(bytes, read),
  )
}

/** Wraps a service whose requests hold at most a name. It also works for services of other packages. */
export function brief(service: object): ServiceDefinition {
  return reading(service, (bytes, read) => {
    if (bytes.length > BRIEF_BYTES_MAX) throw new TooManyParts()
    return read(bytes)
  })
}

type Read = (bytes: Buffer) => unknown

function reading(service: object, how: (bytes: Buffer, read: Read) => unknown): ServiceDefinition {
  const methods = Object.entries(service as ServiceDefinition).map(([name, method]) => {
    const read = method.requestDeserialize
    return [name, { ...method, requestDeserialize: (bytes: Buffer) => how(bytes, read) }]
  })
  return Object.fromEntries(methods)
}

/** @param read the generated code, which takes a reader in place of bytes */
function readWithin(bytes: Buffer, read: Read): unknown {
  const reader = new BinaryReader(bytes)
  let left = NUMBERS_MAX
  const counted = <T>(plain: () => T): (() => T) => {
    return () => {
      left -= 1
      if (left < 0) throw new TooManyParts()
      return plain.call(reader)
    }
  }
  reader.uint32 = counted(reader.uint32)
  // Packed lists have numbers without tags. The readers of 32 bits all call `uint32`.
  for (const wide of ['int64', 'uint64', 'sint64'] as const) reader[wide] = counted(reader[wide])
  return read(reader as unknown as Buffer)
}
