// Values that fit neither one answer of a node, nor one object of a store, nor one PUT of a load.

import assert from 'node:assert/strict'
import { hash, randomBytes } from 'node:crypto'
import { Redis } from 'ioredis'
import { jsonOf } from '../../support/backup/command-line.ts'
import type { Cases } from './rig.ts'

const MIB = 1024 * 1024
const random = (mib: number): Buffer => randomBytes(mib * MIB)

export const LARGE: Cases = {
  async 'the largest values come back, from the log and from a base'(rig) {
    // The plain connection of the tests would copy a large reply for each packet.
    const redis = new Redis({
      host: '127.0.0.1',
      port: rig.cluster.respPort(1),
      retryStrategy: null,
    })
    await redis.set('value', random(16))
    await redis.xadd('entry', '1-1', 'a', random(15), 'b', random(15))
    for (let i = 0; i < 3; i += 1) await redis.sadd('members', random(16))
    const digest = async (): Promise<string> => {
      const members = (await redis.smembersBuffer('members')).toSorted(Buffer.compare)
      const all = [
        await redis.getBuffer('value'),
        await redis.xrangeBuffer('entry', '-', '+'),
        members,
      ]
      return hash('sha256', Buffer.concat(all.flat(3) as Buffer[]))
    }
    const before = await digest()
    for (const flags of [[], ['--full']]) {
      await jsonOf('backup', 'now', rig.store, ...rig.address, ...flags)
      await rig.empty()
      assert.equal((await rig.restore()).loaded, 3)
      assert.equal(await digest(), before)
    }
    await jsonOf('backup', 'verify', rig.store, '--replay')
    redis.disconnect()
  },
}
