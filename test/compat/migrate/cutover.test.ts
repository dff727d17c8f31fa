// `slotcast migrate check --from`, `verify` and `cutover`, between a real Redis and a real node.
//
// The tests share one follower, and run in order. The last one cuts over.

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, renameSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../../src/client/client.ts'
import { cutOver } from '../../../src/migrate/cutover/cutover.ts'
import { Pause } from '../../../src/migrate/cutover/pause.ts'
import { follow } from '../../../src/migrate/follow/follow.ts'
import { FollowerLink } from '../../../src/migrate/follow/link.ts'
import { Selection } from '../../../src/migrate/selection.ts'
import { RespClient } from '../../../src/migrate/source/resp-client.ts'
import { Source } from '../../../src/migrate/source/source.ts'
import { surveySource } from '../../../src/migrate/source/survey.ts'
import { parseSourceUrl } from '../../../src/migrate/source/url.ts'
import { listOf, plain, Sides } from '../../../src/migrate/verify/sides.ts'
import { isEqual, verify } from '../../../src/migrate/verify/verify.ts'
import { type Follower, Watch } from '../../../src/migrate/verify/watch.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { FAR, fillSample, SMALL_LIMITS } from '../../golden/rdb/sample.ts'
import { Scratch } from '../../support/rdb-files.ts'
import { REDIS_7, REDIS_8 } from '../../support/redis-servers.ts'
import { eventually } from '../../support/until.ts'
import { RedisServer } from '../conformance/server-target.ts'
import { migrate } from './command-line.ts'

const FLAGS = { db: ['3:1'], skipKeys: ['cache:*'] }
const OPTIONS = { timeoutMs: 60_000 }
const SETTINGS = ['min-replicas-to-write', 'min-replicas-max-lag']
const workDir = new Scratch().path
const words = (line: string): string[] => line.split(' ')

const skip = REDIS_7.missing
const stopping = new AbortController()
const targets = new Map<number, Client>()
let cluster: TestCluster
let servers: RedisServer[] = []
let redis: RespClient
let replica: RespClient
let source: Source
let following: Promise<unknown>
let link: FollowerLink
let sides: Sides

const ask = (line: string) => redis.send(words(line)).then(plain)
const askTarget = (line: string) => (targets.get(0) as Client).execute(words(line)).then(plain)
const watch = (overrides: Partial<Follower> = {}): Watch => {
  const follower: Follower = {
    status: () => link.status(),
    catchUp: offsets => link.catchUp(offsets),
    noteChanges: () => link.noteChanges(),
    write: (database, commands) => link.write(database, commands),
    end: () => link.end(),
  }
  return new Watch(workDir, { ...follower, ...overrides }, sides)
}
const pause = (): Pause => new Pause(workDir, 1, source)
/** Changes the target alone. */
const tamper = (line: string) => link.write(0, [words(line)])
const passVerify = async () => assert.ok(isEqual(await verify(watch())))
const settings = (server: RespClient) =>
  Promise.all(
    SETTINGS.map(async name => listOf(plain(await server.call('CONFIG', 'GET', name)))[1]),
  )
const isPaused = async () => (await settings(redis))[0] === '1000'
const assertOpen = async () => {
  assert.deepEqual(
    [await settings(redis), await settings(replica)],
    [
      ['1', '0'],
      ['0', '10'],
    ],
  )
  assert.equal(existsSync(join(workDir, 'cutover.json')), false)
  assert.equal(await ask('SET probe 1'), 'OK')
}

before(async () => {
  if (skip) return
  const program = REDIS_8.missing ? REDIS_7 : REDIS_8
  const common = ['--dir', new Scratch().path, '--repl-diskless-sync-delay', '0']
  const own = ['--min-replicas-to-write', '1', '--min-replicas-max-lag', '0']
  const primary = await RedisServer.start([...common, ...own, ...SMALL_LIMITS], program)
  servers = [
    primary,
    await RedisServer.start([...common, '--replicaof', '127.0.0.1', `${primary.port}`], program),
  ]
  cluster = await startCluster({ nodes: 1, slots: false })
  for (const database of [0, 1]) targets.set(database, await cluster.connect({ database }))
  const from = `redis://127.0.0.1:${primary.port}`
  source = new Source(parseSourceUrl(from))
  redis = await RespClient.open(`127.0.0.1:${primary.port}`)
  replica = await RespClient.open(`127.0.0.1:${servers[1]?.port}`)
  await fillSample(redis)
  for (const line of ['SET cache:a 1', 'SELECT 3', 'SET moved 3', 'SELECT 0']) await ask(line)
  await redis.send(['RPUSH', 'long', ...Array.from({ length: 2500 }, (_, i) => i)])
  await eventually(async () => (await source.discover()).primaries[0]?.replicas.length === 1)
  let isFollowing = false
  following = follow({
    ...{ source, workDir, spoolBytes: 2 ** 30, scripts: [], signal: stopping.signal },
    target: targets.get(0) as Client,
    flags: { from, ...FLAGS },
    say: text => (isFollowing ||= text.startsWith('following')),
    show: () => {},
  })
  await Promise.race([following, eventually(() => isFollowing)])
  link = await FollowerLink.open(workDir)
  await eventually(async () => (await link.status()).phase === 'following')
  const { primaries } = await source.discover()
  sides = new Sides(
    source,
    primaries,
    new Selection(FLAGS),
    async database => targets.get(database) as Client,
  )
})

after(async () => {
  stopping.abort()
  await following?.catch(() => {})
  for (const each of [link, sides, redis, replica]) each?.close()
  await Promise.all([cluster, ...servers].map(each => each?.stop()))
})

test('check names the commands, databases and settings that stand in the way', {
  skip,
}, async () => {
  await ask('GEOPOS nowhere a')
  const survey = (flags: object) =>
    surveySource(source, { selection: new Selection(flags), hasSlots: true, now: 0 })
  const { refusals, warnings, keys, libraries } = await survey({})
  assert.deepEqual(
    refusals.map(each => `${each.text}: ${each.keys}`),
    [
      'database 3 has 1 key: a cluster with slots has only 0: moved',
      'the source has run commands that Slotcast lacks: GEOPOS (1 call)',
    ],
  )
  assert.deepEqual([`${keys}`, libraries], [await ask('DBSIZE'), 1])
  assert.match(`${[...warnings]}`, /has a backlog of/)
  await ask('SET moved 0')
  assert.match(
    `${(await survey({ db: ['3:0'] })).refusals[0]?.text}`,
    /1 key of database 3 has the same name/,
  )
})

test('a cut-over needs a passed verify', { skip }, async () => {
  await assert.rejects(cutOver(watch(), pause(), OPTIONS), /needs a passed `migrate verify`/)
})

test('verify finds one changed owner of a pending entry, and one change in any other type', {
  skip,
}, async () => {
  const cases = [
    [
      'stream:groups',
      'XCLAIM stream:groups workers bob 0 5-2 JUSTID',
      'XCLAIM stream:groups workers alice 0 5-2 JUSTID',
      /^group workers: the owner of 5-2 is alice at the source, and bob at the target$/,
    ],
    ['long', 'LSET long 1500 x', 'LSET long 1500 1500', /elements 1000 to 1999 differ/],
    ['hash:table', 'HSET hash:table 12 x', 'HSET hash:table 12 v12', /field 12 differs/],
    ['zset:pack', 'ZADD zset:pack 0.2 b', 'ZADD zset:pack 0.1 b', /elements 0 to 3 differ/],
    ['set:pack', 'SADD set:pack b', 'SREM set:pack b', /length is 2 .* 3/],
    ['string:0', 'SET string:0 1', 'SET string:0 0', /strings differ/],
    ['string:12', 'DEL string:12', 'SET string:12 12', /target lacks it/],
    ['list:nodes', 'PERSIST list:nodes', `PEXPIREAT list:nodes ${FAR}`, /expiry is \d+ .* -1/],
  ] as const
  for (const [, change] of cases) await tamper(change)
  const { differences } = await verify(watch())
  assert.equal(differences.size, cases.length)
  for (const [key, , , text] of cases) assert.match(`${differences.get(`0:${key}`)}`, text)
  for (const [, , undo] of cases) await tamper(undo)
  await tamper('SET extra 1')
  await eventually(async () =>
    /^the source has \d+ keys, and the target has/.test(
      `${(await verify(watch())).countDifference}`,
    ),
  )
  await tamper('DEL extra')
  await passVerify()
})

test('a difference in a changed key, the timeout and a failing follower all restore the settings', {
  skip,
}, async () => {
  await ask('SET string:0 changed')
  await watch().catchUp()
  await tamper('SET string:0 wrong')
  assert.deepEqual(
    [...(await cutOver(watch(), pause(), OPTIONS)).differences.keys()],
    ['0:string:0'],
  )
  await assertOpen()
  await ask('SET string:0 0')
  await passVerify()
  const whenPaused = (then: () => Promise<void>): Watch =>
    watch({ catchUp: async offsets => ((await isPaused()) ? then() : link.catchUp(offsets)) })
  await assert.rejects(
    cutOver(
      whenPaused(() => new Promise(() => {})),
      pause(),
      { timeoutMs: 50 },
    ),
    /--timeout/,
  )
  await assertOpen()
  await assert.rejects(
    cutOver(
      whenPaused(() => Promise.reject(new Error('gone'))),
      pause(),
      OPTIONS,
    ),
    /gone/,
  )
  await assertOpen()
})

test('a target that is slow to open is reported, and the source stays closed', {
  skip,
}, async () => {
  const said: string[] = []
  const end = async (): Promise<void> => {
    await eventually(() => said.some(text => text.includes('slow to open')))
    throw new Error('gone')
  }
  const decided = pause()
  const options = { ...OPTIONS, say: (text: string) => void said.push(text) }
  await assert.rejects(cutOver(watch({ end }), decided, options), /gone/)
  assert.ok(await isPaused())
  await decided.undo()
  await passVerify()
})

test('--writers-stopped is refused while somebody writes', { skip }, async () => {
  const writing = watch({
    catchUp: offsets => ask('INCR busy').then(() => link.catchUp(offsets)),
  })
  await assert.rejects(
    cutOver(writing, pause(), { ...OPTIONS, writersStopped: true }),
    /still written to: busy/,
  )
})

test('a worker that has popped a job can still note that, as Celery does', { skip }, async () => {
  await redis.send(['RPUSH', 'jobs', ...Array.from({ length: 2000 }, (_, i) => i)])
  const [popping, noting] = await Promise.all([
    source.connect(redis.address),
    source.connect(redis.address),
  ])
  let popped = 0
  const working = (async () => {
    for (;;) {
      const [, job] = listOf(plain(await popping.call('BRPOP', 'jobs', 1)))
      popped += 1
      // The acknowledgement of an earlier job, and then the note.
      for (const write of ['HDEL unacked earlier', `HSET unacked ${job} 1`]) {
        await sleep(2)
        await Promise.all(['MULTI', write, 'EXEC'].map(line => noting.send(words(line))))
      }
    }
  })().catch(() => {})
  await eventually(() => popped > 0)
  const paused = pause()
  await paused.begin(sides.primaries)
  await working
  await paused.undo()
  for (const client of [popping, noting]) client.close()
  assert.deepEqual(
    [await ask('HLEN unacked'), await ask('LLEN jobs')],
    [`${popped}`, `${2000 - popped}`],
  )
})

/** Runs `cutover` with a follower whose requests pass only if `passes` says so. */
async function intercepted(passes: (request: string, child: ChildProcess) => Promise<boolean>) {
  const [path, real] = [join(workDir, 'control'), join(workDir, 'real')]
  renameSync(path, real)
  const proxy = createServer(async socket => {
    const follower = connect(real)
    follower
      .pipe(socket)
      .on('error', () => {})
      .on('close', () => follower.destroy())
    for await (const line of createInterface(socket)) {
      if (await passes(line, running.child)) follower.write(`${line}\n`)
      else if (!running.child.killed) socket.destroy()
    }
  }).listen(path)
  const running = migrate(cluster, ['cutover', '--work-dir', workDir, '--users', '--timeout', '1m'])
  const ended = await running.ended
  await once(proxy.close(), 'close')
  renameSync(real, path)
  return ended
}
const killedInPause = (signal: NodeJS.Signals) =>
  intercepted(async (_, child) => !((await isPaused()) && child.kill(signal)))

test('a signal during the pause restores the settings', { skip }, async () => {
  const verified = await migrate(cluster, ['verify', '--work-dir', workDir]).ended
  assert.match(verified.stdout, /^ok: compared \d+ keys/, verified.stderr)
  const { code, stderr } = await killedInPause('SIGINT')
  assert.match(`${code} ${stderr}`, /^1 .*interrupted; the source takes writes/s)
  await assertOpen()
})

test('after a crash on either side of the decision, another run finishes, and no write is lost', {
  skip,
}, async () => {
  // The replication stream does not have these.
  await ask('XREADGROUP GROUP workers alice STREAMS stream:groups 0')
  await ask('XREADGROUP GROUP audit newcomer STREAMS stream:groups >')
  await ask('ACL SETUSER app on >secret ~app:* +get')
  await killedInPause('SIGKILL')
  assert.ok(await isPaused())
  let acknowledged = '0'
  let isWriting = true
  const writing = eventually(async () => {
    acknowledged = `${await ask('INCR counter').catch(() => acknowledged)}`
    return !isWriting
  })
  // It waits for a write, which shows that the run has opened the source first.
  const undecided = await intercepted(async request => {
    await eventually(() => acknowledged !== '0')
    return !request.includes('"end"')
  })
  isWriting = false
  await writing
  assert.match(
    `${undecided.code} ${undecided.stderr}`,
    /^1 .*still refuses writes: run `cutover` again/s,
  )
  await assert.rejects(ask('INCR counter'), /NOREPLICAS/)
  assert.equal((await settings(replica))[0], '1000')
  await assert.rejects(askTarget('INCR counter'), /READONLY/)
  const groups = await ask('XINFO GROUPS stream:groups')
  const pending = 'XPENDING stream:groups workers - + 10'
  const counts = (reply: unknown) => listOf(plain(reply)).map(each => listOf(each).toSpliced(2, 1))
  const expected = counts(await ask(pending))
  const { code, json, stderr } = await migrate(cluster, [
    'cutover',
    '--work-dir',
    workDir,
    '--json',
  ]).ended
  assert.deepEqual([code, json.ok, json.undoing.length], [0, true, 3], stderr)
  assert.equal(await askTarget('INCR counter'), `${Number(acknowledged) + 1}`)
  assert.deepEqual(counts(await askTarget(pending)), expected)
  const withoutLag = (reply: unknown) =>
    listOf(plain(reply)).map(group => listOf(group).slice(0, 10))
  assert.deepEqual(withoutLag(await askTarget('XINFO GROUPS stream:groups')), withoutLag(groups))
  assert.equal(await targets.get(1)?.command('GET', 'moved'), '3')
  assert.match(`${await askTarget('ACL LIST')}`, /user app on .*~app:/)
  await eventually(() => redis.isClosed)
})
