import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { NO_PLACE } from '../../../../src/machine/heap.ts'
import { Expiries, type Expiring } from '../../../../src/machine/keys/expiries.ts'

type Item = { readonly number: number; expiry: number; place: number }

const ITEMS: Expiring<Item> = {
  expiryOf: item => item.expiry,
  numberOf: item => item.number,
  slotOf: () => 0,
  placeOf: item => item.place,
  setPlace(item, place) {
    item.place = place
  },
}

test('due keys are correct, however their expiries change', async () => {
  const step = fc.tuple(fc.nat(15), fc.nat(20))
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), fc.nat(20), (steps, now) => {
      const expiries = new Expiries(ITEMS)
      const all = Array.from({ length: 16 }, (_, number) => ({
        number,
        expiry: 0,
        place: NO_PLACE,
      }))
      for (const [i, expiry] of steps) {
        const one = all[i] as Item
        one.expiry = expiry
        if (expiry === 0) expiries.remove(one)
        else expiries.put(one)
      }
      const here = all.filter(one => one.expiry > 0)
      assert.equal(expiries.size, here.length)
      const due = here.filter(one => one.expiry <= now)
      assert.deepEqual(new Set(expiries.due(now, 100)), new Set(due))
      assert.equal(expiries.due(now, 3).length, Math.min(3, due.length))
    }),
    { seed: 3 },
  )
})
