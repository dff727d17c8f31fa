import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { KeptReplies } from '../../../../src/machine/producers/kept-replies.ts'
import { bulk, type Reply } from '../../../../src/machine/replies/reply.ts'

test('it equals a Map from which the oldest key is dropped', async () => {
  const steps = fc.array(fc.oneof(fc.nat({ max: 60 }), fc.constant('drop' as const)), {
    maxLength: 120,
  })
  await fc.assert(
    fc.property(steps, all => {
      const kept = new KeptReplies()
      const map = new Map<number, Reply>()
      let bytes = 0
      for (const step of all) {
        if (step !== 'drop') {
          assert.deepEqual(kept.get(step), map.get(step) ?? null)
          if (map.has(step)) continue
          const reply = bulk(Buffer.from(`reply ${step}`))
          bytes += kept.add(step, reply)
          map.set(step, reply)
        } else if (map.size > 0) {
          const [oldest = -1] = map.keys()
          assert.equal(kept.oldest, oldest)
          bytes -= kept.shift()
          map.delete(oldest)
        }
        assert.equal(kept.size, map.size)
      }
      while (kept.size > 0) bytes -= kept.shift()
      assert.equal(bytes, 0)
    }),
    { seed: 4, numRuns: 500 },
  )
})
