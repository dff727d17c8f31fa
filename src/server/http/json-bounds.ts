// Checks how much memory a JSON body would take, before it is parsed.
//
// `[]` is two bytes of text and fifty in the heap. So a body of 30 MB could become 900 MB of arrays.

import { limits } from '../../base/limits.ts'

const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const OPEN_ARRAY = 0x5b
const BACKSLASH = 0x5c
const CLOSE_ARRAY = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d

/** Twice what any valid body needs. */
const DEPTH_MAX = 8
/** An object of a million names takes five seconds, an array of as many pairs a tenth of that. */
const NAMES_MAX = 1 << 18

/** The end of the string that begins before `from`, or the end of `json`. */
function endOfText(json: Buffer, from: number): number {
  let at = json.indexOf(QUOTE, from)
  while (at >= 0) {
    let slashes = 0
    while (json[at - 1 - slashes] === BACKSLASH && at - 1 - slashes >= from) slashes += 1
    if (slashes % 2 === 0) return at
    at = json.indexOf(QUOTE, at + 1)
  }
  return json.length
}

/** The limit that `json` exceeds, or null. Whether it is valid JSON is not checked. */
export function jsonExcess(json: Buffer): string | null {
  let depth = 0
  let values = 1
  let names = 0
  for (let at = 0; at < json.length; at += 1) {
    const byte = json[at] as number
    if (byte === QUOTE) at = endOfText(json, at + 1)
    else if (byte === COMMA) values += 1
    else if (byte === COLON) names += 1
    else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
      values += 1
      depth += 1
      if (depth > DEPTH_MAX) return `the body is nested deeper than ${DEPTH_MAX}`
    } else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth -= 1
    if (names > NAMES_MAX) return `the body has over ${NAMES_MAX} names`
    if (values > limits.argsMax) return `the body has over ${limits.argsMax} values`
  }
  return null
}
