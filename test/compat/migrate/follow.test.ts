// `slotcast migrate follow` from real servers into one node. follow-faults.test.ts kills processes.

import assert from 'node:assert/strict'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import type { Client } from '../../../src/client/client.ts'
import type { Executor } from '../../../src/client/executor.ts'
import { abortLoad, inspectTarget } from '../../../src/load/load.ts'
import { Pause } from '../../../src/migrate/cutover/pause.ts'
import { follow } from '../../../src/migrate/follow/follow.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { SlotcastProcess } from '../../integration/slotcast-process.ts'
import { Prng } from '../../sim/prng.ts'
import { fullTest, variants } from '../../support/full.ts'
import { REDIS_7, REDIS_8, VALKEY } from '../../support/redis-servers.ts'
import { migrate } from './command-line.ts'
import { Rig, writeRandomly } from './follow-rig.ts'
import { eventually, RealSource } from './follow-sources.ts'

const {
  SLOTCAST_FOLLOW_WRITES = '1500',
  SLOTCAST_FOLLOW_LAG_MS = '1200',
  SLOTCAST_SEED = '1',
} = process.env
const WRITES = Number(SLOTCAST_FOLLOW_WRITES)
const skip = REDIS_7.missing

let cluster: TestCluster
let client: Client

before(async () => {
  cluster = await startCluster({ nodes: 1, slots: false })
  client = await cluster.connect()
})
after(() => cluster.stop())

async function rigOf(t: TestContext, settings = ''): Promise<Rig> {
  return new Rig(t, await RealSource.standalone(REDIS_7, settings), client)
}

/** A target whose PUTs wait while `gate.isShut`. */
function gated(gate: { isShut: boolean }): Executor {
  return {
    async execute(args, options) {
      if (args[2] === 'PUT' && gate.isShut) await eventually(() => !gate.isShut, 'the gate opens')
      return client.execute(args, options)
    },
  }
}

for (const [program, diskless] of variants(
  [
    [REDIS_7, 'no'],
    [REDIS_8, 'yes'],
    [VALKEY, 'yes'],
  ],
  2,
))
  test(`${program.name}: random writes arrive once, also across a restart`, {
    skip: program.missing,
  }, async t => {
    const real = await RealSource.standalone(program, `repl-diskless-sync ${diskless}`)
    const rig = new Rig(t, real, client)
    const random = new Prng(`${SLOTCAST_SEED} ${program.name}`)
    await writeRandomly(real, random, WRITES)
    void rig.start()
    await writeRandomly(real, random, WRITES)
    await rig.catchUp()
    // It stops with writes in flight.
    await writeRandomly(real, random, WRITES)
    assert.equal((await rig.stop())?.outcome, 'stopped')
    await writeRandomly(real, random, WRITES)
    void rig.start()
    await rig.catchUp()
    assert.ok((await rig.assertEqual()) > 100)
    assert.equal(rig.copies, 1)
  })

test('databases, flushes and functions come along, and a restart knows what is selected', {
  skip,
}, async t => {
  const rig = await rigOf(t)
  const { real } = rig
  const flags = { from: real.url, db: ['3:5', '5:3'], skipKeys: ['cache:*'] }
  const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
  const send = async (lines: string): Promise<void> => {
    for (const line of lines.split(', ')) await real.at(real.addressOf(), line.split(' '))
  }
  void rig.start({ flags })
  await rig.catchUp()
  await real.call('FUNCTION', 'LOAD', library)
  await send('SET gone 1, FLUSHALL, SET a 1, MOVE a 3, SET b 1, SWAPDB 0 1, SET c 1, FLUSHDB')
  await send('SELECT 3, MSET d 1 cache:x 1, DEL cache:x')
  await rig.catchUp()
  await rig.stop()
  await send('INCR d, COPY d e DB 1')
  void rig.start({ flags })
  await rig.catchUp()
  assert.equal(await rig.assertEqual(0), 0)
  assert.equal(await rig.assertEqual(1, await cluster.connect({ database: 1 })), 2)
  assert.equal(await rig.assertEqual(3, await cluster.connect({ database: 5 })), 2)
  assert.match(JSON.stringify(await client.command('FUNCTION', 'LIST')), /"one"/)
  assert.equal(rig.copies, 1)
})

fullTest(
  'a lock that the source renews survives a lag that is longer than its life',
  {
    skip,
  },
  async t => {
    const rig = await rigOf(t)
    const gate = { isShut: false }
    void rig.start({ target: gated(gate) })
    await rig.catchUp()
    await rig.real.call('SET', 'lock', 'mine', 'EX', 600)
    await rig.catchUp()
    // As if its life were nearly over. A short one at the source would end there on a busy machine.
    await rig.ask(link => link.write(0, [['PEXPIRE', 'lock', '100']]))
    gate.isShut = true
    await rig.real.call('EXPIRE', 'lock', 600)
    const lagMs = async () => (await rig.ask(link => link.status())).primaries[0]?.lagMs ?? 0
    await eventually(async () => (await lagMs()) > Number(SLOTCAST_FOLLOW_LAG_MS), 'it lags')
    assert.deepEqual(
      [await client.command('GET', 'lock'), await client.command('PTTL', 'lock')],
      ['mine', 0],
    )
    gate.isShut = false
    await rig.catchUp()
    await rig.ask(link => link.end())
    assert.ok(Number(await client.command('TTL', 'lock')) > 400)

    await rig.real.call('DEL', 'lock')
    await rig.real.call('SET', 'late', 1)
    await eventually(
      () => rig.said.some(text => /has run SET for the key late/.test(text)),
      'a warning',
    )
    const { outcome, lateWrites, loss } = (await rig.stop()) ?? {}
    assert.deepEqual([outcome, lateWrites], ['ended', 1])
    assert.match(`${loss}`, /has run SET/)
    assert.deepEqual(
      [await client.command('GET', 'lock'), await client.command('GET', 'late')],
      ['mine', null],
    )
  },
)

fullTest('a full target makes it wait and say so', { skip }, async t => {
  const rig = await rigOf(t)
  void rig.start()
  await rig.catchUp()
  await client.command('CONFIG', 'SET', 'maxmemory', '1mb')
  await rig.real.call('INCR', 'n')
  const waiting = async () => (await rig.ask(link => link.status())).waiting
  await eventually(
    async () => (await waiting()) === 'the memory of the target is full',
    'it says so',
  )
  await client.command('CONFIG', 'SET', 'maxmemory', '1gb')
  await rig.catchUp()
  assert.deepEqual([await client.command('GET', 'n'), await waiting()], ['1', null])
})

fullTest(
  'a backlog that is too short means a new copy, without the keys that are gone',
  {
    skip,
  },
  async t => {
    const rig = await rigOf(t, 'repl-backlog-size 16kb')
    await rig.real.call('MSET', 'gone', 1, 'stays', 1)
    void rig.start()
    await rig.catchUp()
    await rig.stop()
    await rig.real.call('DEL', 'gone')
    for (let i = 0; i < 40; i += 1) await rig.real.call('APPEND', 'long', 'x'.repeat(20_000))
    void rig.start()
    await rig.catchUp()
    assert.equal(await rig.assertEqual(), 2)
    assert.equal(rig.copies, 2)
  },
)

fullTest('a primary with another history replaces a copy that is under way', { skip }, async t => {
  const rig = await rigOf(t, 'enable-debug-command yes')
  const { real } = rig
  const gate = { isShut: false }
  const large: Executor = {
    execute(args, options) {
      gate.isShut ||= rig.copies === 1 && args.some(word => `${word}`.includes('element'))
      return gated(gate).execute(args, options)
    },
  }
  await real.call('EVAL', "for i = 1, 2e5 do redis.call('RPUSH', 'gone', 'element' .. i) end", 0)
  const running = rig.start({ target: large })
  await eventually(() => gate.isShut, 'the list is being loaded')
  await real.call('DEBUG', 'CHANGE-REPL-ID')
  await real.call('DEL', 'gone')
  await real.call('SET', 'new', 1)
  await real.call('CLIENT', 'KILL', 'TYPE', 'replica')
  await eventually(() => rig.copies === 2, 'a second copy')
  gate.isShut = false
  await rig.catchUp()
  assert.equal(await rig.assertEqual(), 1)

  await client.command('SLOTCAST', 'LOAD', 'END', (await inspectTarget(client)).load?.id ?? 0)
  const status = () => rig.ask(link => link.status())
  // It advances the offset, and is no write.
  await real.call('PUBLISH', 'news', 1)
  await eventually(async () => (await status()).phase === 'ended', 'it notices the end')
  assert.equal((await status()).lateWrites, 0)
  await real.call('INCR', 'new')
  await eventually(async () => (await status()).lateWrites === 1, 'it notices the write')
  await rig.stop()
  assert.deepEqual([(await running).outcome, await client.command('GET', 'new')], ['ended', '1'])
})

test('a write that cannot be migrated stops it by name, and --skip-keys goes on', {
  skip,
}, async t => {
  const rig = await rigOf(t)
  const stopped = rig.start()
  await rig.catchUp()
  await rig.real.call('GEOADD', 'geo:all', 13, 52, 'here')
  await rig.real.call(
    'GEOSEARCHSTORE',
    'geo:near',
    'geo:all',
    'FROMMEMBER',
    'here',
    'BYRADIUS',
    1,
    'km',
  )
  await rig.real.call('SET', 'after', 1)
  await assert.rejects(stopped, /has run GEOSEARCHSTORE for the key geo:near at offset \d+.*lacks/)
  void rig.start({ flags: { from: rig.real.url, skipKeys: ['geo:*'] } })
  await eventually(() => rig.copies === 2, 'other flags need another copy')
  await rig.catchUp()
  assert.deepEqual(await client.command('KEYS', '*'), ['after'])
})

fullTest('a source that forbids PSYNC is refused, and a full spool stops it', { skip }, async t => {
  const rig = await rigOf(t)
  await rig.real.call('ACL', 'SETUSER', 'default', '-psync')
  await assert.rejects(
    rig.start(),
    /the source refuses PSYNC.*export an RDB file, and use `migrate import`/s,
  )
  await rig.real.call('ACL', 'SETUSER', 'default', '+psync')
  const gate = { isShut: false }
  const stopped = rig.start({ target: gated(gate), spoolBytes: 1 << 20 })
  await rig.catchUp()
  gate.isShut = true
  for (let i = 0; i < 40; i += 1) await rig.real.call('SET', 'large', 'x'.repeat(200_000))
  await assert.rejects(stopped, /the spool is full/)
  gate.isShut = false
  assert.ok(!existsSync(join(rig.workDir, 'spool')))
})

test('one follower has the directory, and the commands show and abort its load', {
  skip,
}, async t => {
  const rig = await rigOf(t)
  const { workDir, real } = rig
  const slotcast = async (...words: readonly string[]): Promise<string> => {
    const run = new SlotcastProcess([...words, '--address', cluster.seeds.join(',')])
    await run.ended
    return run.lines.join('\n')
  }
  await real.call('SET', 'a', 1)
  const running = rig.start()
  await rig.catchUp()
  const signal = new AbortController().signal
  const silent = { say: () => {}, show: () => {}, scripts: [], spoolBytes: 1, signal }
  await assert.rejects(
    follow({ ...silent, source: real.source, target: client, workDir, flags: { from: real.url } }),
    /another process uses/,
  )
  assert.match(
    await slotcast('migrate', 'status', '--work-dir', workDir),
    /primary +\S+ +following/,
  )
  assert.match(await slotcast('ctl', 'load'), /is open.*\n.*\n1 +serving +1 +1 +0/)
  assert.match(await slotcast('migrate', 'abort', '--work-dir', workDir), /keys are removed/)
  assert.equal((await running).outcome, 'aborted')
  assert.match(await slotcast('ctl', 'load', 'end'), /no load is open/)
  assert.equal((await inspectTarget(client)).keys, 0)
})

const loadId = async (): Promise<number> => (await inspectTarget(client)).load?.id ?? 0
const hasSaid = (rig: Rig, text: RegExp): Promise<void> =>
  eventually(() => rig.said.some(each => text.test(each)), `it says ${text}`)

/** The exit code and the output of a command. */
async function ended(name: string, { workDir }: Rig): Promise<string> {
  const { code, stdout, stderr } = await migrate(cluster, [name, '--work-dir', workDir]).ended
  return `${code} ${stdout}${stderr}`
}

/** Follows, and does what a cut-over does before it compares. */
async function paused(rig: Rig): Promise<Pause> {
  void rig.start()
  await rig.catchUp()
  const pause = new Pause(rig.workDir, await loadId(), rig.real.source)
  await pause.begin(await rig.real.primaries())
  return pause
}

for (const isSaved of variants([false, true]))
  test(`a source that restarts ${isSaved ? 'with' : 'without'} its history after the cut-over is reported and closed`, {
    skip,
  }, async t => {
    const rig = await rigOf(t)
    const pause = await paused(rig)
    pause.decide()
    await rig.ask(link => link.end())
    pause.finish()
    // Redis notices only later that the child which wrote the copy has ended.
    const isIdle = async () => /rdb_bgsave_in_progress:0/.test(`${await rig.real.call('INFO')}`)
    await eventually(isIdle, 'the source can save')
    if (isSaved) await rig.real.call('SAVE')
    await rig.real.restart()
    await hasSaid(rig, /refuses writes again/)
    await assert.rejects(rig.real.call('SET', 'lost', 1), /NOREPLICAS/)
    assert.match(`${(await rig.stop())?.loss}`, /may have taken writes/)
    if (isSaved) return
    await rig.real.restart()
    assert.match(await ended('status', rig), /^10 .*may have taken writes.*source may take writes/s)
    assert.match(await ended('cutover', rig), /^10 .*may have taken writes.*refuses writes/s)
    await assert.rejects(rig.real.call('SET', 'lost', 1), /NOREPLICAS/)
  })

fullTest(
  'a cut-over that is finished later reports a source that was open meanwhile',
  {
    skip,
  },
  async t => {
    const rig = await rigOf(t)
    const pause = await paused(rig)
    pause.decide()
    await rig.ask(link => link.end())
    await rig.stop()
    await rig.real.restart()
    await rig.real.call('SET', 'lost', 1)
    await rig.real.call('CONFIG', 'SET', 'min-replicas-to-write', 1000)
    assert.match(await ended('cutover', rig), /^10 .*may have taken writes/s)
  },
)

fullTest(
  'a pause that a killed cut-over has left is reported, and an abort by others undoes it',
  {
    skip,
  },
  async t => {
    const rig = await rigOf(t)
    await paused(rig)
    await hasSaid(rig, /a cut-over was interrupted/)
    assert.match(await ended('status', rig), /^10 .*a cut-over was interrupted/s)
    await abortLoad(client, await loadId())
    await rig.result
    assert.equal(await rig.real.call('SET', 'a', 1), 'OK')
  },
)

test('a source that has lost its keys leaves the target as it is, and a new copy needs a new verify', {
  skip,
}, async t => {
  const rig = await rigOf(t, 'enable-debug-command yes')
  const verified = join(rig.workDir, 'verified.json')
  await rig.real.call('MSET', 'a', 1, 'b', 1, 'c', 1)
  void rig.start()
  await rig.catchUp()
  writeFileSync(verified, '{}')
  await rig.real.call('DEBUG', 'CHANGE-REPL-ID')
  await rig.real.call('CLIENT', 'KILL', 'TYPE', 'replica')
  await eventually(() => !existsSync(verified), 'the verify is void')
  await rig.catchUp()
  await rig.stop()
  await rig.real.restart()
  await assert.rejects(rig.start(), /another history and 0 keys.*ctl load end.*migrate abort/s)
  await rig.real.call('SET', 'early', 1)
  await assert.rejects(rig.start(), /another history and 1 key/)
  await client.command('SLOTCAST', 'LOAD', 'END', await loadId())
  assert.deepEqual(await client.command('MGET', 'a', 'b', 'c'), ['1', '1', '1'])
})

fullTest(
  'a broken load names a way on that works, and the directory takes no other source',
  {
    skip,
  },
  async t => {
    const rig = await rigOf(t)
    const wayOn = /is broken.*big.*migrate abort.*--skip-keys/s
    const flags = { from: rig.real.url, skipKeys: ['big'] }
    await rig.real.call('SET', 'a', 1)
    const stopped = rig.start()
    await rig.catchUp()
    await rig.real.call('SETRANGE', 'big', 20_000_000, 'x')
    await assert.rejects(stopped, wayOn)
    await assert.rejects(rig.start({ flags }), wayOn)
    await abortLoad(client, await loadId())
    void rig.start({ flags })
    await rig.catchUp()
    assert.deepEqual(await client.command('KEYS', '*'), ['a'])
    await rig.stop()
    const other = await RealSource.standalone(REDIS_7)
    t.after(() => other.stop())
    await assert.rejects(
      rig.start({ source: other.source, flags: { from: other.url } }),
      /belongs to the source/,
    )
  },
)

for (const program of [REDIS_8, VALKEY])
  fullTest(
    `${program.name}: far expiries are clamped, and an expired field that is not yet removed is no difference`,
    {
      skip: program.missing,
    },
    async t => {
      const real = await RealSource.standalone(program, 'enable-debug-command yes')
      const rig = new Rig(t, real, client)
      const never = `${2n ** 63n - 1n}`
      const fieldNever = program === VALKEY ? never : 2 ** 46 - 1
      const write = async (key: string): Promise<void> => {
        await real.call('SET', key, 1, 'PXAT', never)
        await real.call('HSETEX', `${key}:h`, 'PXAT', fieldNever, 'FIELDS', 1, 'f', 1)
        await real.call('HSET', `${key}:h`, 'g', 1, 'short', 1)
        await real.call('HPEXPIREAT', `${key}:h`, fieldNever, 'FIELDS', 1, 'g')
      }
      await real.call('DEBUG', 'SET-ACTIVE-EXPIRE', 0)
      await write('copied')
      void rig.start()
      await rig.catchUp()
      await write('followed')
      await real.call('HPEXPIRE', 'followed:h', 5, 'FIELDS', 1, 'short')
      await rig.catchUp()
      assert.match(await ended('verify', rig), /^0 ok: compared 4 keys/)
      assert.equal(await client.command('PEXPIRETIME', 'copied'), Number.MAX_SAFE_INTEGER)
    },
  )
