// Restores of queues beside their workers, and what a restore says when it leaves something out.

import assert from 'node:assert/strict'
import { type Client, connect } from '../../../src/client/client.ts'
import { WITHIN_MS } from '../../support/backup/asking.ts'
import { command, pasted } from '../../support/backup/command-line.ts'
import { until } from '../../support/until.ts'
import type { Cases, Rig } from './rig.ts'

export const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n)

export async function withClient(rig: Rig, work: (client: Client) => Promise<void>): Promise<void> {
  const client = await connect({ seeds: [rig.cluster.grpcAddress(1)] })
  await work(client).finally(() => client.close())
}

export const awaitReply = (rig: Rig, line: string, reply: unknown) =>
  until(async () => (await rig.lines(line)) === reply, `${line} is ${reply}`, WITHIN_MS)

/** Runs the last line of `backup find`. */
async function undo(rig: Rig, name: string) {
  await rig.backUp()
  const { stdout } = await command('backup', 'find', rig.store, ...rig.address, '--command', name)
  return pasted(stdout.split('before these: ')[1] ?? '')
}

export const QUEUES: Cases = {
  'a stream that a worker has made again is no obstacle to any restore': (_, rig) =>
    withClient(rig, async client => {
      const queue = client.queue<number>('q')
      const done: number[] = []
      await rig.lines('XGROUP CREATE q workers 0 MKSTREAM', 'XGROUP CFGSET q workers PAUSE -1')
      for (const n of upTo(5)) await queue.add(n)
      queue.work(({ data }) => void done.push(data))
      await rig.backUp()
      const conflicts = [[], ['--merge'], ['--replace'], ['--rename', '{%k}:old']]
      for (const flags of [...conflicts.map(more => ['--keys', '*', ...more]), []]) {
        await rig.lines('FLUSHALL')
        await awaitReply(rig, 'EXISTS q', 1)
        const { loaded, complete } = await rig.restore(...flags)
        assert.deepEqual([loaded, complete, await rig.lines('XLEN q')], [1, true, 5], `${flags}`)
      }
      await rig.lines('XGROUP CFGSET q workers PAUSE 0')
      await awaitReply(rig, 'XLEN q', 0)
      assert.deepEqual(done, upTo(5))
    }),

  'the command that find prints brings 496 jobs back, and the next worker runs them once': async (
    plain,
    slotted,
  ) => {
    for (const [rig, ...mistake] of [
      [slotted, 'FLUSHALL'],
      [plain, 'DEL', "it's [live]", "{it's [live]}:id:7", "{it's [live]}:@jobs"],
      [plain, 'XTRIM', "it's [live]", 'MAXLEN', '0'],
    ] as const)
      await withClient(rig, async client => {
        const queue = client.queue<number>("it's [live]")
        const done: number[] = []
        const drain = async (): Promise<void> => {
          const worker = queue.work(({ data }) => void done.push(data), { concurrency: 50 })
          await until(async () => (await rig.ask('XLEN', queue.name)) === 0, 'no job', WITHIN_MS)
          await worker.close()
        }
        const idOf = (n: number) => ({ id: mistake[0] === 'XTRIM' ? `t${n}` : `${n}` })
        await rig.backUp()
        const ids = await Promise.all(upTo(496).map(n => queue.add(n, idOf(n))))
        await rig.ask(...mistake)
        await queue.add(496)
        await drain()
        const { code, stdout, stderr } = await undo(rig, mistake[0])
        assert.equal(code, 0, stdout + stderr)
        assert.match(stdout, /entries that are put back: 496/)
        assert.equal(await queue.add(7, idOf(7)), ids[7])
        await drain()
        assert.equal((await undo(rig, mistake[0])).code, 10)
        await drain()
        assert.deepEqual(done.sort(), upTo(497).sort())
      })
  },

  'a restore brings back records, results and configured settings': (_, rig) =>
    withClient(rig, async client => {
      const queue = client.queue<string>('q')
      const ids = ['done', 'dead', 'waiting', 'delayed']
      const handle = ({ data }) => (data === 'dead' ? assert.fail('no') : { made: data })
      await queue.configure({ maxDeliveries: 1, timeoutMs: 300_000, keepFinished: 9 })
      const first = queue.work(handle, { onFailure() {} })
      await queue.run('done', { id: 'done' })
      // So one part comes from a snapshot, and the other from the log.
      await rig.lines('SAVE')
      await assert.rejects(queue.run('dead', { id: 'dead' }), { why: 'dead' })
      await first.close()
      await queue.add('waiting', { id: 'waiting', keepResult: true })
      await queue.add('delayed', { id: 'delayed', delayMs: 86_400_000 })
      const jobs = () => Promise.all(ids.map(id => queue.get(id)))
      const describe = async () => {
        const all = await queue.describe()
        // The index of the ids is made anew, so its size may differ.
        return { ...all, ids: { ...all.ids, memoryBytes: 0, diskBytes: 0 } }
      }
      const [before, description] = [await jobs(), await describe()]
      assert.deepEqual(
        before.map(job => job?.state),
        ids,
      )
      await rig.backUp()
      for (const flags of [[], ['--keys', 'q']]) {
        await rig.empty()
        await rig.restore(...flags)
        assert.deepEqual([await jobs(), await describe()], [before, description])
        const worker = queue.work(handle)
        for (const id of ['done', 'waiting'])
          assert.deepEqual(await queue.wait(id, { waitMs: WITHIN_MS }), { made: id })
        await worker.close()
        assert.deepEqual((await queue.describe()).settings, description.settings)
      }
    }),

  'a worker waits for the end of a read-only restore': rig =>
    withClient(rig, async client => {
      await client.queue('q').add(1)
      await rig.backUp()
      await rig.empty()
      await rig.restore('--read-only')
      await rig.lines('CONFIG RESETSTAT')
      const worker = client.queue('q').work(() => {})
      const isRefused = async () => /READONLY/.test(`${await rig.lines('INFO errorstats')}`)
      await until(isRefused, 'the worker is refused', WITHIN_MS)
      assert.equal((await rig.slotcast(['ctl', 'load', 'end'])).code, 0)
      await Promise.race([worker.done, awaitReply(rig, 'XLEN q', 0)])
    }),

  async 'the printed command undoes two flushes, and names what only one of them can give'(_, rig) {
    await rig.backUp()
    await rig.lines('XADD s 1 n 1', 'RPUSH l a', 'FLUSHALL')
    await rig.lines('XADD s 2 n 2', 'RPUSH l b', 'FLUSHALL', 'XADD s 3 n 3')
    const { stdout } = await undo(rig, 'FLUSHALL')
    assert.match(stdout, /Not all is restored.* 1 key \(l\)/)
    assert.match(stdout, /--before \d.* leaves out 1 key, such as l\n/)
    assert.deepEqual(await rig.values('s'), ['1', '2', '3'])
    assert.deepEqual(await rig.lines('LRANGE l 0 -1'), ['b'])
  },

  async 'the printed command brings each key as it was when it was deleted'(rig) {
    await rig.backUp()
    await rig.lines('XADD a 1 n 1', 'XADD b 1 n 1', 'DEL a', 'XADD b 2 n 2', 'DEL b')
    await rig.backUp()
    const { code, stdout } = await pasted((await rig.find(...rig.address, '--key', '?')).restore)
    assert.deepEqual([code, await rig.values('a'), await rig.values('b')], [0, ['1'], ['1', '2']])
    assert.match(stdout, /^Restored 2 keys [^\n]*\n$/)
  },

  async 'a restore fails if the newest point has only what a worker made after the mistake'(rig) {
    await rig.lines('XADD q * data 1')
    await rig.backUp()
    await rig.lines('FLUSHALL', 'XGROUP CREATE q workers 0 MKSTREAM')
    await rig.backUp()
    for (const flags of [[], ['--keys', '*'], ['--keys', 'q']])
      assert.match(await rig.refusal(rig, 10, ...flags), /after `FLUSHALL`.*backup find/)
  },

  async 'a restore of a lost stream at a chosen time warns of what it got later'(rig) {
    await rig.lines('XADD q * data 1', 'SET s 1')
    const { time } = await rig.backUp()
    await rig.lines('XADD q * data 2', 'DEL q s')
    await rig.backUp()
    assert.deepEqual((await rig.restore('--keys', 's', '--at', time)).warnings, [])
    assert.match((await rig.restore('--keys', 'q', '--at', time)).warnings[0], /loss stay out/)
  },

  async 'the ids that a queue still has do not count as left out'(rig) {
    await rig.lines('XADD q * data 1', ...upTo(30).map(n => `SET {q}:id:${n} 1`), 'RPUSH {q}list a')
    await rig.backUp()
    const { stdout } = await command('restore', rig.store, ...rig.address, '--keys', '*')
    assert.match(stdout, / 2 keys \(q, \{q\}list\).*backup find/)
  },

  async 'a queue brings its ids, also if all its jobs are delayed'(rig) {
    await rig.lines('XADD q DELAY 86400000 * data 1', 'SET {q}:id:a:id:b 1', 'SET {q}:other 1')
    await rig.backUp()
    await rig.empty()
    assert.equal((await rig.restore('--keys', 'q')).complete, true)
    assert.deepEqual(await rig.lines('KEYS *'), ['{q}:later', '{q}:id:a:id:b'])
  },

  async 'what is left out is in the last line and the JSON, and to restore nothing fails'(rig) {
    await rig.lines('SET a 1', 'SET b 1', 'XADD s 1 n 1', 'XGROUP CREATE s g 0')
    await rig.backUp()
    await rig.lines('DEL a s', 'XADD s 2 n 2', 'XCFGSET s MAXLEN 1')
    const restore = (...flags: string[]) => command('restore', rig.store, ...rig.address, ...flags)
    assert.match((await restore()).stderr, /add --keys '\*'\n$/)
    const some = await restore('--keys', '*', '--keys', 'typo')
    assert.match(
      some.stdout,
      /\nNot all is restored\. .* matches typo\. .* 1 key \(b\).* do not fit: s\..*\n$/,
    )
    const none = await restore('--keys', '*', '--json')
    const { ok, complete, left_out } = JSON.parse(none.stdout)
    assert.deepEqual([some.code, none.code, ok, complete, left_out], [12, 10, false, false, 3])
    assert.equal((await restore('--keys', 'typo')).code, 10)
    await rig.lines(/`(XCFGSET .*)` lifts it/.exec(some.stderr)?.[1] ?? '')
    await rig.restore('--keys', 's')
    assert.deepEqual(await rig.values('s'), ['1', '2'])
  },
}
