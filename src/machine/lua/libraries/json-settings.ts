// The settings of `cjson`. A switch is 0 or 1.

export type JsonSettings = {
  /** Whether an array with many holes becomes an object, instead of an error. */
  convertsSparse: number
  /** An array has many holes if its last index is above `sparseSafe`, and above this many times its elements. */
  sparseRatio: number
  sparseSafe: number
  encodeDepth: number
  decodeDepth: number
  /** Significant digits of a number. */
  precision: number
  /** `encode_keep_buffer`, which has no effect here. */
  keepsBuffer: number
  /** For NaN and infinity. 0: an error, 1: as C prints them, 2: `null`. */
  encodesInvalid: number
  /** Whether NaN, infinity, hexadecimal numbers, a plus and leading zeros are read. */
  decodesInvalid: number
}

export const JSON_DEFAULTS: Readonly<JsonSettings> = {
  convertsSparse: 0,
  sparseRatio: 2,
  sparseSafe: 10,
  encodeDepth: 1000,
  decodeDepth: 1000,
  precision: 14,
  keepsBuffer: 1,
  encodesInvalid: 0,
  decodesInvalid: 1,
}
