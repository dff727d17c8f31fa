import assert from 'node:assert/strict'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import { ScriptTable } from '../../../../src/machine/scripts/script-table.ts'

test('the script that ran longest ago is forgotten first, also if one runs between all others', () => {
  const table = new ScriptTable()
  const keep = (sha: string) => table.keep({ sha, text: Buffer.from('return 1') })
  keep('often')
  for (let i = 0; i < limits.evaluatedScriptsMax; i += 1) {
    table.use('often')
    keep(`once ${i}`)
  }
  assert.notEqual(table.find('often'), null)
  assert.equal(table.find('once 0'), null)
  assert.equal(table.evicted, 1)
})
