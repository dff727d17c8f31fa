// The parts of `slotcast export` that need no cluster.

import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { flawOfCuts } from '../../../../src/cli/export/export-cluster.ts'
import { DraftFile } from '../../../../src/system/draft-file.ts'

test('cuts must have each wanted slot once', () => {
  const flaw = (...ends: readonly (readonly [number, number])[]) =>
    flawOfCuts(
      ends.map(([first, last]) => ({ address: '', ranges: [{ first, last }] })),
      [{ first: 10, last: 99 }],
    )
  assert.equal(flaw([50, 200], [0, 49], [150, 160]), null)
  assert.match(String(flaw([0, 49], [52, 99])), /slots 50-51 have no leader/)
  assert.match(String(flaw([0, 60], [50, 99])), /slots 50-60 keep moving/)
})

test('a file gets its name only when it is committed', t => {
  const folder = mkdtempSync(join(tmpdir(), 'slotcast-export-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'out.rdb')
  for (const text of ['whole', 'half']) {
    const draft = new DraftFile(path)
    draft.write(Buffer.from(text))
    if (text === 'whole') draft.commit()
    draft.discard()
  }
  assert.deepEqual([readdirSync(folder), readFileSync(path, 'utf8')], [['out.rdb'], 'whole'])
  assert.throws(() => new DraftFile(folder), /not a regular file/)
  assert.throws(() => new DraftFile(join(folder, 'none/out.rdb')), /cannot write .*ENOENT/)
})
