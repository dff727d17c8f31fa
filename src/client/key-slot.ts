// The hash slot of a key, by cluster-key-slot.
//
// The package differs from Redis and the nodes in two cases, which never reach it: lone surrogates, which are sent as
// U+FFFD, and an empty tag before another `}`, as in `{}a}`, where the whole key counts.

import calculateSlot from 'cluster-key-slot'
import { isAscii } from '../base/ascii.ts'
import { NO_SLOT, type Word } from './session/call.ts'

const OPEN = 0x7b // {
const CLOSE = 0x7d // }

export function slotOfKey(key: Word | null): number {
  if (key === null) return NO_SLOT
  if (typeof key === 'object') return slotOfBytes(key)
  const text = String(key)
  return isAscii(text) && !text.includes('{}')
    ? calculateSlot(text)
    : slotOfBytes(Buffer.from(text))
}

function slotOfBytes(key: Uint8Array): number {
  const open = key.indexOf(OPEN)
  if (open < 0 || key[open + 1] !== CLOSE) return calculateSlot(key as Buffer)
  // The CRC of an XOR is the XOR of the CRCs, and neither half of a byte is a brace.
  const half = (mask: number): number => calculateSlot(key.map(byte => byte & mask) as Buffer)
  return half(0xf0) ^ half(0x0f)
}
