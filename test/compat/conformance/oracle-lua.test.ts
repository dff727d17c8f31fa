// Fixed and random scripts, run by the engine and by Redis 7.0: replies and error texts must be equal.
//
// LUA_SCRIPTS=100000 runs more random ones, LUA_SEED others.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { bulk, type Reply } from '../../../src/machine/replies/reply.ts'
import { randomScript } from '../../sim/lua-grammar.ts'
import { Prng } from '../../sim/prng.ts'
import { IS_FULL } from '../../support/full.ts'
import { run } from '../../unit/machine/lua/rig.ts'
import { FIXED_SCRIPTS, SETUP } from './lua-scripts.ts'
import { MachineTarget } from './machine-target.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import { type Protocol, toWire } from './wire.ts'

const { LUA_SCRIPTS = IS_FULL ? '1000' : '150', LUA_SEED = '1' } = process.env
const [KEYS, ARGS] = [['key'], ['one', '']]
/** Casts and the sign of NaN differ among processors, and the engine behaves as Redis does on x64. */
const skip = RedisServer.missing || (process.arch !== 'x64' && 'Redis must run on x64')

suite('scripts are answered as Redis 7.0 answers them', { skip }, () => {
  const machine = new MachineTarget(2)
  let server: RedisServer
  let redis: Record<Protocol, ServerTarget>

  function call(argv: Argv): Reply {
    if (argv.is(0, 'PING')) return { kind: 'simple', text: 'PONG' }
    return argv.is(0, 'ECHO') ? bulk(argv.bytes(1)) : (machine.run(argv.copy()) as Reply)
  }

  async function compare(scripts: readonly string[], protocol: Protocol): Promise<void> {
    const theirs = await redis[protocol].askAll(
      scripts.map(text => ['EVAL', text, '1', ...KEYS, ...ARGS]),
    )
    const differences = scripts.flatMap((script, i) => {
      const { reply } = run(script, { keys: KEYS, args: ARGS, host: { call } })
      const [ours = '', redis = ''] = [toWire(reply, protocol), theirs[i]].map(wire =>
        JSON.stringify(wire),
      )
      const from = Math.max([...ours].findIndex((character, at) => character !== redis[at]) - 60, 0)
      return ours === redis
        ? []
        : [`${script}\n  ours:  ${ours.slice(from)}\n  Redis: ${redis.slice(from)}`]
    })
    assert.ok(differences.length === 0, differences.slice(0, 30).join('\n\n'))
  }

  before(async () => {
    server = await RedisServer.start()
    redis = {
      2: new ServerTarget('127.0.0.1', server.port, 2),
      3: new ServerTarget('127.0.0.1', server.port, 3),
    }
    await redis[2].askAll(SETUP)
    for (const words of SETUP) call(Argv.from(words))
  })
  after(async () => {
    await redis[2].close()
    await redis[3].close()
    await server.stop()
  })

  for (const [name, scripts] of Object.entries(FIXED_SCRIPTS)) {
    test(name.toLowerCase(), async () => {
      await compare(scripts, 2)
      await compare(scripts, 3)
    })
  }

  test('random scripts', async () => {
    const random = new Prng(LUA_SEED)
    for (let left = Number(LUA_SCRIPTS); left > 0; left -= 500) {
      await compare(
        Array.from({ length: 500 }, () => randomScript(random, { isLikeRedis: true })),
        2,
      )
    }
  })
})
