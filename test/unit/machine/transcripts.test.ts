// Plays the transcripts of test/compat/conformance on the state machine alone, without a server.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../src/base/level.ts'
import { transcripts } from '../../compat/conformance/cases.ts'
import { MachineTarget } from '../../compat/conformance/machine-target.ts'
import { play } from '../../compat/conformance/target.ts'

for (const [file, cases] of transcripts())
  for (const each of cases) {
    const skip = each.server ? 'uses commands outside the state machine' : false
    test(`${file}: ${each.name}`, { skip }, async () => {
      for (const protocol of [2, 3] as const) {
        const target = Object.assign(new MachineTarget(protocol), { level: LEVELS.max })
        assert.deepEqual(await play(target, each, protocol), [])
      }
    })
  }
