// A dump in Redis' format (RDB). reader.ts has its lengths and strings, and types.ts its values.
//
//   payload := u8 type, value, u16 version, CRC-64 of all before

import { FIRST_LEVEL, type Level, REDIS_8_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { crc64 } from './crc64.ts'
import { RdbReader } from './reader.ts'
import { VALKEY_VERSION } from './types.ts'
import { RdbWriter } from './writer.ts'

/** The RDB version of Redis 7.4 to 8.4. */
const VERSION_MAX = 12
/** From REDIS_8_LEVEL on: that of Redis 8.10. */
const NEWER_VERSION_MAX = 15
const CHECKSUM_BYTES = 8
const FOOT_BYTES = 2 + CHECKSUM_BYTES

/** Writes one payload. */
export class PayloadWriter extends RdbWriter {
  constructor(type: number) {
    super()
    this.u8(type)
  }

  /** The whole payload, or null if it has more than `bytesMax` bytes. */
  finish(bytesMax: number, version: number): Buffer | null {
    if (this.length + FOOT_BYTES > bytesMax) return null
    this.u8(version)
    this.u8(0)
    this.raw(crc64(this.view(0, this.length)))
    return this.take()
  }
}

/** Whether `bytes` end with a known version and their checksum. */
export function isPayload(bytes: Buffer, level: Level = FIRST_LEVEL): boolean {
  const version = versionOf(bytes)
  const isNewer = version <= NEWER_VERSION_MAX || version === VALKEY_VERSION
  const isKnown = level >= REDIS_8_LEVEL ? isNewer : version <= VERSION_MAX
  if (bytes.length < FOOT_BYTES || !isKnown) return false
  const end = bytes.length - CHECKSUM_BYTES
  return crc64(bytes.subarray(0, end)).equals(bytes.subarray(end))
}

/** The RDB version of a payload; 0: it is too short to have one. */
export function versionOf(bytes: Buffer): number {
  return bytes.length < FOOT_BYTES ? 0 : bytes.readUInt16LE(bytes.length - FOOT_BYTES)
}

/** Reads the type and the value of a payload. */
export class PayloadReader extends RdbReader {
  /** @param isMeasuring compressed strings are only counted in `expanded`, and packs are not opened */
  constructor(bytes: Buffer, isMeasuring = false) {
    super(bytes.subarray(0, Math.max(0, bytes.length - FOOT_BYTES)))
    this.isMeasuring = isMeasuring
    this.expandedMax = limits.valueBytesMax
  }
}
