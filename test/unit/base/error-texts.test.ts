import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as texts from '../../../src/base/error-texts.ts'

test('each text is the released one, and fits only its own predicate', () => {
  for (const [kind, released] of [
    [texts.NOT_LEADER, 'TRYAGAIN this node does not lead shard 1'],
    [texts.COMPACTED, 'ERR compacted up to 1'],
    [texts.NO_SNAPSHOT, 'TRYAGAIN shard 1 has no snapshot with entry 2 yet'],
    [texts.NOT_MAP_LEADER, 'n1 leads the map: ask there'],
    [texts.NOT_UPGRADED, 'ERR not before all nodes are upgraded'],
    [texts.BROKEN_LOAD, 'load 1 is broken'],
  ] as const) {
    assert.equal(kind.text(1, 2), released)
    assert.deepEqual(
      Object.values(texts).filter(({ matches }) => matches(released)),
      [kind],
    )
  }
  assert.ok(texts.NOT_MAP_LEADER.matches(texts.NOT_MAP_LEADER.text(null)))
})
