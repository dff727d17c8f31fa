// Transcripts that need more than the state machine run against the broker of a standalone node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BrokerTarget } from '../../compat/conformance/broker-target.ts'
import { transcripts } from '../../compat/conformance/cases.ts'
import { play } from '../../compat/conformance/target.ts'

for (const [file, cases] of transcripts())
  for (const each of cases) {
    if (!['transactions', 'scripts', 'databases'].includes(file)) continue
    test(`${file}: ${each.name}`, async () => {
      for (const protocol of [2, 3] as const)
        assert.deepEqual(await play(new BrokerTarget(protocol), each, protocol), [])
    })
  }
