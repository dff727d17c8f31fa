// Values that fit neither one answer of a node, nor one object of a store, nor one PUT of a load.

import assert from 'node:assert/strict'
import { hash, randomBytes } from 'node:crypto'
import { jsonOf } from '../../support/backup/command-line.ts'
import type { Cases } from './rig.ts'

const MIB = 1024 * 1024
const random = (mib: number): string => randomBytes(mib * MIB).latin1Slice()

export const LARGE: Cases = {
  async 'the largest values come back, from the log and from a base'(rig) {
    await rig.ask('SET', 'value', random(16))
    await rig.ask('XADD', 'entry', '1-1', 'a', random(15), 'b', random(15))
    for (let i = 0; i < 3; i += 1) await rig.ask('SADD', 'members', random(16))
    const digest = async (): Promise<string> => {
      const members = ((await rig.lines('SMEMBERS members')) as string[]).toSorted()
      const all = [await rig.lines('GET value'), await rig.lines('XRANGE entry - +'), members]
      return hash('sha256', all.join())
    }
    const before = await digest()
    for (const flags of [[], ['--full']]) {
      await jsonOf('backup', 'now', rig.store, ...rig.address, ...flags)
      await rig.empty()
      assert.equal((await rig.restore()).loaded, 3)
      assert.equal(await digest(), before)
    }
    await jsonOf('backup', 'verify', rig.store, '--replay')
  },
}
