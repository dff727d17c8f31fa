// The client finds the slot that the nodes find, also where cluster-key-slot alone does not.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { slotOf } from '../../../src/base/slot.ts'
import { slotOfKey } from '../../../src/client/key-slot.ts'
import { Call, NO_SLOT, type Word } from '../../../src/client/session/call.ts'
import { FrameWriter } from '../../../src/client/session/frame-writer.ts'
import { SessionRequest } from '../../../src/gen/slotcast/v1/command_service.ts'

/** The slot of the bytes that a node gets for `key`. */
function slotAtNode(key: Word): number {
  const writer = new FrameWriter()
  writer.add(new Call([key], 'text', NO_SLOT, false, false), 1, '', 0)
  return slotOf(SessionRequest.decode(writer.take()).calls[0]?.argv[0] as Buffer)
}

test('any key has the same slot in the client and at a node', async () => {
  const unit = fc.constantFrom('{', '}', '{}', 'a', '\0', 'é', '订', '😀', '\ud83d', '\ude00')
  const bytes = fc.array(fc.oneof(fc.constantFrom(0x7b, 0x7d), fc.nat(255)), { maxLength: 12 })
  const key = fc.oneof(
    fc.string({ unit }),
    fc.string({ unit: 'binary', maxLength: 300, size: 'max' }),
    fc.string(),
    bytes.map(each => Buffer.from(each)),
    bytes.map(each => Uint8Array.from([0x7b, ...each]).subarray(1)),
    fc.double(),
  )
  await fc.assert(
    fc.property(key, each => assert.equal(slotOfKey(each), slotAtNode(each))),
    { seed: 8, numRuns: 5_000 },
  )
})
