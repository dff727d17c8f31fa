// What differs between real sources: versions, rights, TLS and databases. A cut-over loses nothing, or is refused.

import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { sourceOf } from '../../../src/cli/migrate/source-flags.ts'
import { inspectTarget } from '../../../src/load/load.ts'
import { cutOver } from '../../../src/migrate/cutover/cutover.ts'
import { Pause } from '../../../src/migrate/cutover/pause.ts'
import { spellRefusals } from '../../../src/migrate/inventory.ts'
import { Selection } from '../../../src/migrate/selection.ts'
import { Source } from '../../../src/migrate/source/source.ts'
import { surveySource } from '../../../src/migrate/source/survey.ts'
import { parseSourceUrl } from '../../../src/migrate/source/url.ts'
import { plain, Sides } from '../../../src/migrate/verify/sides.ts'
import { isEqual, verify } from '../../../src/migrate/verify/verify.ts'
import { Watch } from '../../../src/migrate/verify/watch.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { Authority } from '../../support/authority.ts'
import { fullTest, ONLY_FULL, variants } from '../../support/full.ts'
import { reservedPorts } from '../../support/ports.ts'
import { REDIS_6, REDIS_7, REDIS_8, VALKEY } from '../../support/redis-servers.ts'
import { migrate } from './command-line.ts'
import { Rig } from './follow-rig.ts'
import { eventually, RealSource } from './follow-sources.ts'

const PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])"
/** The rights that the manual names. */
const RIGHTS =
  '~* &* +psync +replconf +info +ping +@read +select +config +client +publish +del +eval'

let cluster: TestCluster
const targets = []
before(async () => {
  cluster = await startCluster({ nodes: 1, slots: false })
  for (const database of [0, 1]) targets.push(await cluster.connect({ database }))
})
after(() => cluster.stop())

const rigOf = async (t, program, settings = '') =>
  new Rig(t, await RealSource.standalone(program, settings), targets[0])
const askTarget = (...words) => targets[0].execute(words).then(plain)

async function send({ real }, lines, address = real.addressOf()) {
  for (const line of lines.split(', ')) await real.at(address, line.split(' '))
}

async function follow(rig, more = {}) {
  void rig.start(more)
  await rig.catchUp()
}

/** What `check` refuses. */
async function refusals(source, flags = {}) {
  const options = { selection: new Selection(), hasSlots: false, now: 0, ...flags }
  return spellRefusals((await surveySource(source, options)).refusals)
}

function watching(rig, work, source = rig.real.source) {
  return rig.ask(async link => {
    const { primaries } = await source.discover()
    const sides = new Sides(source, primaries, new Selection(), async database => targets[database])
    return work(new Watch(rig.workDir, link, sides)).finally(() => sides.close())
  })
}

async function passVerify(watch) {
  const { differences, countDifference } = await verify(watch)
  assert.deepEqual([[...differences], countDifference], [[], null])
}

/** Verifies and cuts over in this process, without the checks that the command makes first. */
function move(rig, source = rig.real.source) {
  const work = async watch => {
    await passVerify(watch)
    const pause = new Pause(rig.workDir, (await watch.status()).loadId, source)
    assert.ok(isEqual(await cutOver(watch, pause, { timeoutMs: 60_000 })))
  }
  return watching(rig, work, source)
}

async function ended(running) {
  const { code, stdout, stderr } = await running.ended
  return `${code} ${stdout}${stderr}`
}
const cutover = (rig, ...flags) =>
  ended(migrate(cluster, ['cutover', '--work-dir', rig.workDir, ...flags]))

/** Appends to two lists, directly and by a script. `stop` first tries ten more of each. */
function startWriters(t, { real }) {
  const acknowledged = { plain: [], scripted: [] }
  let next = 0
  let isWriting = true
  const write = async () => {
    for (let i = 0; i < 10; i += 1)
      for (const [key, start] of [
        ['plain', ['RPUSH']],
        ['scripted', ['EVAL', PUSH, 1]],
      ]) {
        next += 1
        await real.at(real.addressOf(key), [...start, key, next]).then(
          () => acknowledged[key].push(`${next}`),
          () => {},
        )
      }
  }
  const writing = eventually(() => write().then(() => !isWriting), 'the writers stop')
  t.after(() => (isWriting = false))
  return {
    async stop() {
      isWriting = false
      await writing
      await write()
    },
    async assertArrived() {
      for (const [key, values] of Object.entries(acknowledged)) {
        assert.ok(values.length > 0)
        assert.deepEqual(await askTarget('LRANGE', key, 0, -1), values)
      }
    },
  }
}

for (const program of variants([REDIS_7, REDIS_8, VALKEY]))
  test(`${program.name}: a cut-over under plain and scripted writes loses nothing`, {
    skip: program.missing,
  }, async t => {
    const rig = await rigOf(t, program)
    const writers = startWriters(t, rig)
    await follow(rig)
    await watching(rig, passVerify)
    assert.match(await cutover(rig), /^0 .*The source refuses writes/s)
    await writers.stop()
    await writers.assertArrived()
    assert.equal(await rig.assertEqual(), 2)
  })

fullTest(
  'Redis 6.2.6 is refused until its writers are stopped, and then loses nothing',
  {
    skip: REDIS_6.missing,
  },
  async t => {
    const rig = await rigOf(t, REDIS_6)
    const reason = /is Redis 6.2.6: before 6.2.7, scripts ignore.*--writers-stopped/s
    const writers = startWriters(t, rig)
    assert.match(await refusals(rig.real.source), reason)
    const check = ['check', '--from', rig.real.url, '--writers-stopped']
    assert.match(await ended(migrate(cluster, check)), /^0 .*ok: 2 keys can be migrated/s)
    await follow(rig)
    assert.match(rig.said.join(), reason)
    await assert.rejects(move(rig), /still takes a script's write/)
    assert.match(await cutover(rig), new RegExp(`^10 .*${reason.source}`, 's'))
    await send(rig, 'SET open 1')
    await writers.stop()
    assert.match(await cutover(rig, '--writers-stopped'), /^0 /)
    await writers.assertArrived()
  },
)

for (const program of variants([REDIS_7, REDIS_6, REDIS_8, VALKEY]))
  test(`${program.name}: missing rights are found before anything changes`, {
    skip: program.missing,
  }, async t => {
    const rig = await rigOf(t, program)
    const source = new Source(parseSourceUrl(rig.real.url), { username: 'mover', password: 'p' })
    const allow = rule => send(rig, `ACL SETUSER mover reset on >p ${RIGHTS} +multi ${rule}`)
    const writersStopped = program === REDIS_6
    await send(rig, 'SET a 1')
    for (const [rule, text] of [
      ['on', /^$/],
      ['-replconf', /NOPERM.*replconf/],
      ['-scan', /reads that `verify` needs.*SCAN/s],
      ['-xpending', /reads that `verify` needs.*XPENDING/s],
      ...(writersStopped
        ? []
        : [
            ['-config', /refuses CONFIG GET/],
            ['-config|set', /refuses CONFIG SET/],
            ['-eval', /trial writes.*'eval'/],
            ['-del', /trial writes.*'del'/],
          ]),
      ['-psync', /refuses PSYNC.*NOPERM.*migrate import/s],
    ]) {
      await allow(rule)
      assert.match(await refusals(source, { writersStopped }), text)
    }
    await allow('-psync -client')
    const { warnings } = await surveySource(source, { selection: new Selection(), now: 0 })
    assert.match(`${[...warnings]}`, /forbids CLIENT/)
    const target = await inspectTarget(targets[0])
    await assert.rejects(rig.start({ source }), /refuses PSYNC.*Nothing was changed/s)
    assert.deepEqual(await inspectTarget(targets[0]), target)
    assert.match(`${await rig.real.call('INFO')}`, /rdb_changes_since_last_save:1\r.*sync_full:0/s)
    if (writersStopped) {
      // Without MULTI, this version cannot be asked beforehand.
      await allow('-psync -multi')
      await assert.rejects(rig.start({ source }), /refuses PSYNC/)
      assert.equal(await askTarget('SET', 'a', 1), 'OK')
    } else {
      await allow('-multi')
      await follow(rig, { source })
      await move(rig, source)
    }
  })

fullTest(
  'cutover changes nothing for a user who may not make the trial writes',
  {
    skip: REDIS_7.missing,
  },
  async t => {
    const rig = await rigOf(t, REDIS_7)
    const fromPasswordFile = join(rig.workDir, 'password')
    writeFileSync(fromPasswordFile, 'p')
    await send(rig, `ACL SETUSER mover on >p ${RIGHTS} -del -eval +acl, ACL SETUSER uncopied`)
    const flags = { from: rig.real.url, fromUser: 'mover', fromPasswordFile }
    await follow(rig, { source: sourceOf(flags), flags })
    await watching(rig, passVerify)
    const refusal = /^10 (?!.*pausing).*need \+del \+eval.*--writers-stopped/s
    assert.match(await cutover(rig, '--users'), refusal)
    assert.doesNotMatch(`${await askTarget('ACL', 'USERS')}`, /uncopied/)
    await send(rig, 'ACL SETUSER mover -acl')
    assert.match(await cutover(rig), refusal)
    assert.equal(Pause.isNoted(rig.workDir), false)
    await send(rig, 'SET open 1, ACL SETUSER mover +del +eval')
    assert.match(await cutover(rig), /^0 /)
    assert.equal(await askTarget('GET', 'open'), '1')
  },
)

for (const program of variants([REDIS_7, REDIS_6, REDIS_8, VALKEY]))
  test(`${program.name}: check finds one oversized element among small ones`, {
    skip: program.missing,
  }, async t => {
    const rig = await rigOf(t, program, 'list-compress-depth 1')
    const fill = `local most = string.rep(string.rep('x', 4096), 4096)
      for i = 1, 3000 do
        local v = i == 1500 and most .. 'x' or 'element ' .. i
        redis.call('RPUSH', 'list', v) redis.call('HSET', 'hash', i, v) redis.call('SADD', 'set', v)
        redis.call('ZADD', 'zset', i, v) redis.call('XADD', 'stream', '*', 'f', v)
      end
      for i = 1, 50000 do redis.call('SADD', 'set', i) end
      redis.call('XADD', 'wide', '*', 'a', most, 'b', most)
      redis.call('RPUSH', 'fits', 'a', most)`
    await rig.real.call('EVAL', fill, 0)
    const named = async () =>
      `${(await refusals(rig.real.source, { writersStopped: true })).match(/\w+(?= \(\d+ MiB)/g)?.sort()}`
    assert.equal(await named(), 'hash,list,set,stream,wide,zset')
    if (program !== REDIS_7) return
    await send(rig, 'ACL SETUSER default -memory')
    assert.equal(await named(), 'hash,list,set,stream,wide,zset')
  })

test('verify compares a run of large elements that the samples of Redis miss', {
  skip: ONLY_FULL || REDIS_7.missing,
}, async t => {
  const rig = await rigOf(t, REDIS_7)
  const fill = `local large = string.rep(string.rep('x', 1000), 1000)
    for i = 1, 2000 do redis.call('RPUSH', 'jobs', i > 1930 and large or string.rep('y', 50)) end
    for i = 1, 2000 do
      local v = i > 1993 and large .. i or i
      redis.call('XADD', 's', i, 'f', v) redis.call('ZADD', 'z', i, v) redis.call('HSET', 'h', i, v)
    end`
  await rig.real.call('EVAL', fill, 0)
  await follow(rig)
  await rig.ask(link => link.write(0, [['LSET', 'jobs', '-1', 'other']]))
  const { differences } = await watching(rig, verify)
  assert.deepEqual([...differences], [['0:jobs', 'the elements 1000 to 1999 differ']])
})

fullTest(
  "check warns of Valkey's constants, and passes a source on which scripts were debugged",
  {
    skip: VALKEY.missing,
  },
  async t => {
    const rig = await rigOf(t, VALKEY)
    const code =
      "#!lua name=v\nserver.register_function('v', function() return server.SERVER_NAME end)"
    await rig.real.call('FUNCTION', 'LOAD', code)
    await send(rig, 'SCRIPT DEBUG NO')
    const found = await surveySource(rig.real.source, { selection: new Selection(), now: 0 })
    assert.deepEqual(found.refusals, [])
    assert.match(`${[...found.warnings]}`, /library v reads SERVER_NAME, which is nil/)
  },
)

fullTest(
  "follow finds the rights that the target's user lacks before it begins",
  {
    skip: REDIS_7.missing,
  },
  async t => {
    const rig = await rigOf(t, REDIS_7)
    await rig.real.call(
      'FUNCTION',
      'LOAD',
      "#!lua name=r\nredis.register_function('r', function() end)",
    )
    await askTarget(...'ACL SETUSER weak on >p ~* +@all -@read -function'.split(' '))
    const target = await cluster.connect({ username: 'weak', password: 'p' })
    await assert.rejects(
      rig.start({ target }),
      /the target refuses libraries.*Nothing was changed/s,
    )
    assert.match(rig.said.join(), /warning: the target forbids reads that `verify` needs/)
  },
)

fullTest(
  'a deleted entry that Redis 6.2 claims is no difference, but a lost one is',
  {
    skip: REDIS_6.missing,
  },
  async t => {
    const rig = await rigOf(t, REDIS_6)
    await rig.real.call('EVAL', "for i = 1, 1100 do redis.call('XADD', 's', i, 'f', 1) end", 0)
    await send(rig, 'XGROUP CREATE s g 0, XREADGROUP GROUP g a STREAMS s >')
    await follow(rig)
    await send(rig, 'XTRIM s MINID 2, XAUTOCLAIM s g b 0 0')
    await watching(rig, passVerify)
    await rig.ask(link => link.write(0, [['XACK', 's', 'g', '1050']]))
    assert.equal(
      (await watching(rig, verify)).differences.get('0:s'),
      'group g: the target lacks the pending entry 1050-0',
    )
  },
)

test("Valkey's functions and users work after the cut-over", { skip: VALKEY.missing }, async t => {
  const rig = await rigOf(t, VALKEY)
  const code =
    "#!lua name=v\nserver.register_function('up', function(k) return server.call('INCR', k[1]) end)"
  await rig.real.call('FUNCTION', 'LOAD', code)
  await send(
    rig,
    'FCALL up 1 n, ACL SETUSER app on >p ~* +@all -commandlog (~a +get), ACL SETUSER one db=1',
  )
  assert.match(
    await refusals(rig.real.source, { users: true }),
    /user one: .*'db=1'.*some databases/,
  )
  assert.equal(await refusals(rig.real.source), '')
  await send(rig, 'ACL DELUSER one')
  await follow(rig)
  await watching(rig, passVerify)
  assert.match(await cutover(rig, '--users'), /^0 /)
  assert.equal(await askTarget('FCALL', 'up', 1, 'n'), '2')
  assert.equal(await askTarget('EVAL_RO', "return server.call('GET', KEYS[1])", 1, 'n'), '2')
  assert.match(`${await askTarget('ACL', 'LIST')}`, /user app on .*\+@all -commandlog \(~a/)
})

test('AGGREGATE COUNT comes along, and verify outlasts closed idle connections', {
  skip: ONLY_FULL || REDIS_8.missing,
}, async t => {
  const rig = await rigOf(t, REDIS_8)
  await follow(rig)
  await send(rig, 'SELECT 1, ZADD a 5 x 6 y, SADD b x z, ZUNIONSTORE u 2 a b AGGREGATE COUNT')
  await send(rig, 'ZINTERSTORE i 2 a b WEIGHTS 2 3 AGGREGATE COUNT')
  await watching(rig, async watch => {
    await passVerify(watch)
    await send(rig, 'CONFIG SET timeout 1')
    await eventually(
      async () => /connected_clients:1\r/.test(`${await rig.real.call('INFO')}`),
      'idle clients are gone',
    )
    await send(rig, 'CONFIG SET timeout 0')
    await passVerify(watch)
  })
  assert.equal(await rig.assertEqual(1, targets[1]), 4)
})

fullTest(
  'FLUSHDB in a Valkey cluster empties one database, and each primary is proved closed',
  {
    skip: VALKEY.missing,
  },
  async t => {
    const real = await RealSource.cluster(VALKEY, 'cluster-databases 2')
    const rig = new Rig(t, real, targets[0])
    const primaries = await real.primaries()
    for (const database of [0, 1]) {
      for (const { address } of primaries) await send(rig, `SELECT ${database}`, address)
      for (let i = 0; i < 100; i += 1) await real.call('SET', `k${i}`, database)
    }
    await follow(rig)
    const flushed = await real.at(primaries[0].address, ['DBSIZE'])
    await send(rig, 'FLUSHDB', primaries[0].address)
    await move(rig)
    assert.deepEqual(await Promise.all(targets.map(each => each.command('DBSIZE'))), [
      100,
      100 - flushed,
    ])
    await real.source.at(primaries[2].address, client =>
      client.call('CONFIG', 'SET', 'min-replicas-to-write', 0),
    )
    await assert.rejects(
      new Pause(rig.workDir, 0, real.source).prove(primaries),
      /still takes a plain write/,
    )
  },
)

test('the follower that a Sentinel lists with port 0 is not dialled', {
  skip: ONLY_FULL || REDIS_7.missing,
}, async t => {
  const rig = new Rig(t, await RealSource.underSentinel(REDIS_7, 600_000), targets[0])
  const [sentinel] = parseSourceUrl(rig.real.url).seeds
  await follow(rig)
  // It then asks the primary for its replicas at once.
  await send(rig, 'SENTINEL RESET jobs', sentinel)
  await eventually(
    async () => /,port,0,/.test(`${await rig.real.at(sentinel, ['SENTINEL', 'REPLICAS', 'jobs'])}`),
    'it is listed',
  )
  await move(rig)
})

test('certificates need no IP address, and check dials the replicas', {
  skip: REDIS_7.missing,
}, async t => {
  const authority = await Authority.make()
  const ports = await reservedPorts(3)
  const tls = async (port, name, names = [{ type: 'dns', value: name }]) => {
    const { certificate, key } = await authority.sign(name, names)
    return `tls-port ${port}\ntls-cert-file ${certificate}\ntls-key-file ${key}\ntls-ca-cert-file ${authority.ca}\ntls-auth-clients no\ntls-replication yes`
  }
  const rig = await rigOf(t, REDIS_7, await tls(ports[0], 'localhost'))
  const flags = { from: `rediss://localhost:${ports[0]}`, fromCacert: authority.ca }
  await rig.real.addReplica(await tls(ports[1], 'localhost'), `127.0.0.1:${ports[0]}`)
  assert.equal(await refusals(sourceOf(flags)), '')
  await rig.real.addReplica(await tls(ports[2], 'Generic-cert', []), `127.0.0.1:${ports[0]}`)
  assert.match(await refusals(sourceOf(flags)), /a replica cannot be reached.*--from-server-name/)
  const source = sourceOf({ ...flags, fromServerName: ['Generic-cert'] })
  await follow(rig, { source, flags })
  await move(rig, source)
})

fullTest(
  'the work directory remembers the databases and the target, but no password',
  {
    skip: REDIS_7.missing,
  },
  async t => {
    const rig = await rigOf(t, REDIS_7)
    const inDirectory = ['--work-dir', rig.workDir]
    const passwordFile = join(rig.workDir, 'password')
    writeFileSync(passwordFile, 's3cret')
    await askTarget(...'ACL SETUSER loader on >s3cret ~* +@all'.split(' '))
    await send(rig, 'MSET page 1 jobs 1, SELECT 10, RPUSH jobs a')
    const flags = [
      '--only-db',
      '10',
      '--db',
      '10:0',
      '--user',
      'loader',
      '--password-file',
      passwordFile,
    ]
    // The current context has changed since, and names no cluster.
    const contexts = { current: 'other', contexts: { other: { address: rig.real.addressOf() } } }
    mkdirSync(join(rig.workDir, 'slotcast'))
    writeFileSync(join(rig.workDir, 'slotcast/contexts.json'), JSON.stringify(contexts))
    const env = { ...process.env, XDG_CONFIG_HOME: rig.workDir }
    const later = name => ended(migrate(null, [name, ...inDirectory], env))
    const following = migrate(cluster, ['follow', '--from', rig.real.url, ...inDirectory, ...flags])
    try {
      await rig.catchUp()
      await send(rig, 'RPUSH jobs b, SELECT 0, FLUSHDB, SET page 2')
      assert.match(await later('verify'), /^0 ok: compared 1 key/)
      assert.match(await later('cutover'), /^0 /)
    } finally {
      following.child.kill()
      await following.ended
    }
    assert.deepEqual(
      [await askTarget('KEYS', '*'), await askTarget('LRANGE', 'jobs', 0, -1)],
      [['jobs'], ['a', 'b']],
    )
    assert.match(
      readFileSync(join(rig.workDir, 'plan.json'), 'utf8'),
      /^(?!.*s3cret).*"user":"loader"/,
    )
  },
)
