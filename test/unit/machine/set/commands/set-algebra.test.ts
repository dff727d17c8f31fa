// The bound on the keys of unions, intersections and differences of sets. test/compat/conformance has their replies.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { isError } from '../../../../../src/machine/command.ts'
import { machineTable } from '../../../../../src/machine/commands/table.ts'

test('a command with too many sets is refused before it is proposed', () => {
  for (const count of [limits.combinedSetsMax, limits.combinedSetsMax + 1]) {
    const keys = Array.from({ length: count }, (_, i) => `k${i}`)
    for (const words of [['sunion'], ['sdiffstore', 'to'], ['sintercard', String(count)]]) {
      const spec = machineTable.named(words[0] as string)
      assert.ok(spec?.parse !== undefined)
      const isRefused = isError(spec.parse(Argv.from([...words, ...keys])))
      assert.equal(isRefused, count > limits.combinedSetsMax, `${spec.name} of ${count}`)
    }
  }
})
