// Parts of an envelope that are off the hot path, which the generated code writes and reads.

import { ProtobufError, type ProtobufReader } from '../base/protobuf-reader.ts'
import type { ProtobufWriter } from '../base/protobuf-writer.ts'

type Generated<T> = {
  encode(message: T): { finish(): Uint8Array }
  decode(bytes: Uint8Array): T
}

export function writePart<T>(
  writer: ProtobufWriter,
  field: number,
  type: Generated<T>,
  message: NoInfer<T>,
): void {
  writer.bytes(field, type.encode(message).finish(), true)
}

/** @throws ProtobufError when the field is malformed */
export function readPart<T>(reader: ProtobufReader, type: Generated<T>): T {
  const bytes = reader.bytes()
  try {
    return type.decode(bytes)
  } catch (error) {
    throw new ProtobufError((error as Error).message)
  }
}

/** @throws ProtobufError when a number would not hold `value` exactly */
export function exact(value: bigint): number {
  if (value > Number.MAX_SAFE_INTEGER) throw new ProtobufError('a number is above 2^53 - 1')
  return Number(value)
}
