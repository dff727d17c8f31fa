// The extents of a base, read from any offset.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ExtentName } from '../../../../src/base/extent.ts'
import { BaseExtents } from '../../../../src/replica/backups/base-bytes.ts'

test('small and large files give the same bytes from every offset, with one batch open', () => {
  const sizes = [10, 40, 50, 250, 1, 100, 99, 2]
  const extents = sizes.map((size, i) => ({ name: `${i}`.repeat(25), size }))
  const fileOf = ({ size }: ExtentName) => Buffer.from(Array.from({ length: size }, (_, i) => i))
  const whole = Buffer.concat(
    extents.flatMap(each => [Buffer.from(each.name), Buffer.of(each.size, 0, 0, 0), fileOf(each)]),
  )
  const open = new Set<unknown>()
  const read = (batch: readonly ExtentName[]) => {
    open.add(batch)
    return { poll: () => batch.map(fileOf), close: () => open.delete(batch) }
  }
  const base = new BaseExtents({ extents, release() {} }, read, 100)
  assert.equal(base.size, whole.length)
  const firstBatch = 100 + 3 * 29
  assert.equal(base.poll(0)?.length, firstBatch)
  for (let i = 0; i < whole.length; i += 1) {
    const offset = (i * 331) % whole.length
    const bytes = base.poll(offset) as Buffer
    assert.ok(bytes.length > 0 && bytes.length <= firstBatch && open.size === 1)
    assert.deepEqual(bytes, whole.subarray(offset, offset + bytes.length))
  }
  base.close()
  assert.equal(open.size, 0)
})
