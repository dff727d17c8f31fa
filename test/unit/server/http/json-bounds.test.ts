import assert from 'node:assert/strict'
import { test } from 'node:test'
import { jsonExcess } from '../../../../src/server/http/json-bounds.ts'

test('a body is refused for the memory that it would need, and strings do not confuse the check', () => {
  const excess = (json: string): string | null => jsonExcess(Buffer.from(json))
  assert.equal(excess('{"a": ["b", {"base64": "YQ=="}], "c": 1}'), null)
  assert.equal(excess(JSON.stringify({ a: '['.repeat(100), 'b\\': '"[[[[[[[[[\\' })), null)
  assert.equal(excess(JSON.stringify([[','.repeat(2_000_000), '\\\\"']])), null)
  assert.match(excess('['.repeat(9)) ?? '', /nested/)
  assert.match(excess(`["\\\\", ${'['.repeat(9)}`) ?? '', /nested/)
  assert.match(excess(`[${'[],'.repeat(600_000)}1]`) ?? '', /values/)
  // A million of them would hold up the node for seconds.
  const fields = Array.from({ length: 300_000 }, (_, i) => `"k${i}":1`)
  assert.match(excess(`{${fields.join()}}`) ?? '', /names/)
  assert.equal(excess(`{${fields.slice(0, 200_000).join()}}`), null)
  assert.equal(excess('"never ends'), null)
})
