// Restores, exports and imports of partitioned queues.

import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { partitionKeysOf } from '../../../src/base/partitions.ts'
import type { Client } from '../../../src/client/client.ts'
import { Load, LoadError } from '../../../src/load/load.ts'
import { WITHIN_MS } from '../../support/backup/asking.ts'
import { command, pasted } from '../../support/backup/command-line.ts'
import { DAY_MS } from '../../support/backup/samples.ts'
import { until } from '../../support/until.ts'
import { awaitReply, upTo, withClient } from './queues.ts'
import type { Cases, Rig } from './rig.ts'

const PARTITIONS = 4
const KEYS = partitionKeysOf('orders', PARTITIONS)
const JOBS = 24

async function filled(client: Client, name = 'orders') {
  const queue = client.queue<number>(name, { partitions: PARTITIONS })
  await queue.configure({ paused: true, retentionMs: DAY_MS, groups: ['search'] })
  await Promise.all(upTo(JOBS).map(n => queue.add(n, { id: `j${n}`, keepResult: true })))
  return queue
}

const keysIn = async (rig: Rig) => ((await rig.lines('KEYS *')) as string[]).sort()
const sorted = (all: readonly number[]) => all.toSorted((a, b) => a - b)

/** Runs the restore that `backup find` prints. @returns the commands that were found */
async function undo(rig: Rig, ...flags: string[]): Promise<string[]> {
  await rig.backUp()
  const { commands, restore } = await rig.find(...rig.address, ...flags)
  const { code, stdout, stderr } = await pasted(`${restore} --json`)
  assert.equal(code, 0, stdout + stderr)
  const { complete, warnings } = JSON.parse(stdout)
  assert.deepEqual([complete, warnings], [true, []], stdout)
  return commands.map(each => each.command)
}

/** Runs `act` when a restore first waits for its keys. Those of a small one are placed by then, and not yet sent. */
export function beforeKeysArrive(act: () => Promise<unknown>): void {
  const flush = mock.method(Load.prototype, 'flush', async function (this: Load) {
    flush.mock.restore()
    await act()
    return this.flush()
  })
}

/** The entries of each partition, and then its delayed ones. */
async function contentOf(rig: Rig): Promise<unknown[]> {
  const streams = KEYS.flatMap(key => [key, `${key}:later`])
  return Promise.all(streams.map(key => rig.lines(`XRANGE ${key} - +`)))
}

export const PARTITIONED: Cases = {
  async 'the jobs that partitions got while their queue was deleted return'(...rigs) {
    for (const rig of rigs)
      await withClient(rig, async client => {
        await rig.backUp()
        const queue = await filled(client)
        const run = (line: string) => client.execute(line.split(' '))
        const add = (key: string, id: string, delay = '') =>
          run(`XADD ${key} NOMKSTREAM JOB ${DAY_MS} ${delay}* data 1 id ${id}`)
        await rig.lines('SET {orders}other old', 'XJOB DROP orders BEGIN', 'SET {orders}other new')
        for (const key of KEYS) await add(key, 'late')
        await add(KEYS[1], 'delayed', `DELAY ${DAY_MS} `)
        // The deletion goes on in a later point, and its sweeps share an entry of the log with jobs.
        await rig.backUp()
        const before = await contentOf(rig)
        const sweep = (key: string) => run(`UNLINK ${key} ${key}:later ${key}:id:late`)
        const replies = await Promise.all(
          KEYS.flatMap(key => [add(key, 'last'), sweep(key), add(key, 'refused')]),
        )
        assert.deepEqual(
          replies.map(reply => reply === null),
          KEYS.flatMap(() => [false, false, true]),
        )
        await queue.delete()
        await undo(rig, '--key', 'orders', '--command', 'DEL', '--command', 'UNLINK')
        const check = async (): Promise<void> => {
          const now = await contentOf(rig)
          for (const [i, key] of KEYS.entries()) {
            assert.match(`${(now[2 * i] as unknown[]).pop()}`, /,id,last$/)
            for (const id of ['late', 'last']) await add(key, id)
          }
          assert.deepEqual(now, before)
          const { waiting, delayed } = (await queue.describe()).counts
          assert.deepEqual([waiting, delayed], [JOBS + 2 * PARTITIONS, 1])
        }
        await check()
        const { before: places } = await rig.find('--key', 'orders', '--command', 'XJOB DROP')
        await rig.refusal(rig, 10, '--keys', 'orders', '--before', ...places)
        await check()
        await rig.empty()
        beforeKeysArrive(() => Promise.reject(new LoadError('interrupted')))
        const { code } = await command('restore', rig.store, ...rig.address, '--before', ...places)
        assert.equal(code, 1)
        await rig.backUp()
        await rig.restore('--before', ...places)
        await check()
        assert.equal(await rig.lines('GET {orders}other'), 'old')
      })
  },

  'no acknowledged job is missing or doubled after a deletion beside producers': (_, rig) =>
    withClient(rig, async client => {
      for (const partitions of [0, PARTITIONS, 3]) {
        const name = `busy${partitions}`
        const queue = client.queue<number>(name)
        await withClient(rig, other => other.queue(name, { partitions: PARTITIONS }).configure({}))
        await rig.backUp()
        let [sent, acknowledged, isOver] = [0, 0, false]
        const produce = async (): Promise<void> => {
          while (!isOver) {
            sent += 1
            await queue.add(sent, { id: `j${sent}` }).then(
              () => (acknowledged += 1),
              () => (isOver = true),
            )
          }
        }
        await queue.add(0)
        const producers = upTo(8).map(produce)
        await until(() => acknowledged > 50, 'jobs are added', WITHIN_MS)
        await withClient(rig, other => other.queue(name).delete())
        isOver = true
        await Promise.all(producers)
        await withClient(rig, async fresh => {
          const anew = fresh.queue(name, partitions === 0 ? {} : { partitions })
          await anew.add(-1)
          await rig.backUp()
          const { restore } = await rig.find(...rig.address, '--key', name, '--command', 'DEL')
          const { code, stdout } = await pasted(`${restore}`)
          assert.deepEqual([code, (await anew.describe()).counts.waiting], [0, acknowledged + 2])
          assert.doesNotMatch(stdout, /stay out/)
        })
      }
    }),

  'the restore of a deleted list misses none of the partitions that are left': (_, rig) =>
    withClient(rig, async client => {
      await rig.backUp()
      const queue = await filled(client)
      await rig.lines('DEL orders')
      await queue.add(JOBS)
      await undo(rig, '--key', 'orders', '--command', 'DEL')
      assert.deepEqual(
        [await rig.lines('LRANGE orders 0 -1'), (await queue.describe()).counts.waiting],
        [KEYS, JOBS + 1],
      )
    }),

  async 'a deleted partitioned queue returns by its name, beside its worker'(...rigs) {
    for (const rig of rigs)
      await withClient(rig, async client => {
        await rig.backUp()
        const queue = await filled(client)
        await queue.add(-1, { id: 'later', delayMs: DAY_MS })
        await rig.lines(`XADD ${KEYS[1]}:dead:workers * data 1`, 'SET orders:other 1')
        const done: number[] = []
        client.queue<number>('orders').work(({ data }) => {
          done.push(data)
          return data
        })
        const hasWorker = async () =>
          `${await rig.lines(`XINFO CONSUMERS ${KEYS[0]} workers`)}` !== ''
        await until(hasWorker, 'the worker reads', WITHIN_MS)
        const before = [await keysIn(rig), await queue.describe()]
        await queue.delete()
        assert.deepEqual(
          await undo(
            rig,
            '--key',
            'orders',
            '--command',
            'DEL',
            '--command',
            'UNLINK',
            '--limit',
            '2',
          ),
          ['XJOB DROP orders BEGIN', 'XJOB DROP orders END'],
        )
        assert.deepEqual([await keysIn(rig), await queue.describe()], before)
        await queue.configure({ paused: false })
        for (const n of upTo(JOBS))
          assert.equal(await queue.wait(`j${n}`, { waitMs: WITHIN_MS }), n)
        assert.deepEqual(sorted(done), upTo(JOBS))
      })
  },

  'an interrupted deletion that was finished by hand gives back ids and delayed jobs': (_, rig) =>
    withClient(rig, async client => {
      await rig.backUp()
      const queue = await filled(client)
      await queue.add(-1, { delayMs: DAY_MS })
      const before = await keysIn(rig)
      await rig.lines('XJOB DROP orders BEGIN')
      for (const key of before.toReversed()) await rig.lines(`UNLINK ${key}`)
      await rig.backUp()
      const { before: places } = await rig.find('--command', 'XJOB DROP')
      await rig.restore('--keys', 'orders', '--before', ...places)
      assert.deepEqual(await keysIn(rig), before)
    }),

  'the restore of a deleted queue brings no partition of its successor': (_, rig) =>
    withClient(rig, async client => {
      await rig.backUp()
      const queue = await filled(client)
      const before = await keysIn(rig)
      await queue.delete()
      const [other] = partitionKeysOf('orders', 3)
      await rig.lines(`XADD ${other} * data 1`, `UNLINK ${other}`)
      await rig.backUp()
      const { before: places } = await rig.find('--command', 'XJOB DROP')
      await rig.restore('--keys', 'orders', '--before', ...places)
      assert.deepEqual(await keysIn(rig), before)
    }),

  'a partition is not restored from after a command that is named beside its deletion': (_, rig) =>
    withClient(rig, async client => {
      await rig.backUp()
      const queue = await filled(client)
      await rig.lines(`XTRIM ${KEYS[2]} MAXLEN 0`)
      await queue.delete()
      await rig.backUp()
      const { before: places } = await rig.find('--command', 'XTRIM', '--command', 'XJOB DROP')
      await rig.restore('--keys', 'orders', '--before', ...places)
      assert.equal((await queue.describe()).counts.waiting, JOBS)
    }),

  'each deletion of a partitioned queue is undone, and its settings return': (_, rig) =>
    withClient(rig, async client => {
      await rig.backUp()
      const [a, b] = [await filled(client, 'ä [1]'), await filled(client, 'b')]
      const { settings } = await a.describe()
      await a.delete()
      await Promise.all(upTo(8).flatMap(n => [a.add(n), b.add(n)]))
      await Promise.all([a.delete(), b.delete()])
      await undo(rig, '--command', 'UNLINK')
      for (const queue of [a, b]) {
        const now = await queue.describe()
        assert.deepEqual([now.counts.waiting, now.settings], [JOBS + 8, settings])
      }
    }),

  'a deletion is undone although the clock of a partition was behind': (_, rig) =>
    withClient(rig, async client => {
      await rig.backUp()
      const queue = await filled(client)
      // In one turn of the node, so that the sweep is not later than its BEGIN.
      await Promise.all([
        client.execute(['UNLINK', `${KEYS[2]}`]),
        client.execute(['XJOB', 'DROP', 'orders', 'BEGIN']),
      ])
      await queue.delete()
      await undo(rig, '--command', 'DEL')
      assert.equal((await queue.describe()).counts.waiting, JOBS)
    }),

  '--replace keeps the jobs that a lost queue gets meanwhile, and sets a live one back': (_, rig) =>
    withClient(rig, async client => {
      const queue = await filled(client)
      const add = () => Promise.all(upTo(8).map(n => queue.add(n)))
      const waiting = async () => (await queue.describe()).counts.waiting
      const flags = ['--keys', 'ord?rs', '--replace', '--yes']
      await rig.backUp()
      for (const isInterrupted of [false, true]) {
        await queue.delete()
        beforeKeysArrive(async () => {
          await add()
          if (isInterrupted) throw new LoadError('interrupted')
        })
        if (isInterrupted)
          assert.equal((await command('restore', rig.store, ...rig.address, ...flags)).code, 1)
        await rig.restore(...flags)
        assert.equal(await waiting(), JOBS + 8)
      }
      await rig.restore(...flags)
      assert.equal(await waiting(), JOBS)
      await rig.lines(`XTRIM ${KEYS[3]} MAXLEN 0`)
      await rig.restore('--keys', 'orders', '--merge')
      assert.deepEqual([await waiting(), await rig.lines('LRANGE orders 0 -1')], [JOBS, KEYS])
    }),

  'ids and records come first, also without their stream, and then the list and the partitions': (
    _,
    rig,
  ) =>
    withClient(rig, async client => {
      await filled(client)
      await rig.lines(`DEL ${KEYS[1]}`)
      const keys = await keysIn(rig)
      await rig.backUp()
      await rig.empty()
      const begun = mock.method(Load.prototype, 'beginKey')
      const { complete } = await rig.restore('--keys', 'orders', '--replace')
      const sent = begun.mock.calls.map(call => String(call.arguments[1]))
      begun.mock.restore()
      assert.deepEqual([complete, sent.toSorted(), await keysIn(rig)], [true, keys, keys])
      assert.deepEqual(sent.slice(-5, -3), ['orders:settings{orders}', 'orders'])
      assert.deepEqual(sent.slice(-3).sort(), KEYS.toSpliced(1, 1))
    }),

  'a worker that has started without the list gets the restored jobs': (_, rig) =>
    withClient(rig, async client => {
      await (await filled(client)).configure({ paused: false })
      await rig.backUp()
      for (const flags of [['--keys', 'orders'], []]) {
        await rig.empty()
        await withClient(rig, async fresh => {
          const done: number[] = []
          fresh.queue<number>('orders').work(({ data }) => void done.push(data))
          await awaitReply(rig, 'TYPE orders', 'stream')
          await rig.restore(...flags)
          await until(() => done.length === JOBS, 'all jobs are done', WITHIN_MS)
        })
      }
    }),

  'a partitioned queue that does not fit is left out': (_, rig) =>
    withClient(rig, async client => {
      await filled(client)
      await rig.lines('XADD plain * data 1')
      await rig.backUp()
      const refusal = await rig.refusal(rig, 10, '--keys', 'orders', '--rename', '%k:old')
      assert.match(refusal, /cannot be renamed/)
      for (const [why, ...lines] of [
        [/taken by a list/, 'RPUSH orders a'],
        [/is being deleted/, 'XJOB CREATE orders 4 {}', 'XJOB DROP orders BEGIN'],
      ] as const)
        for (const flags of [[], ['--replace', '--yes']]) {
          await rig.lines('FLUSHALL', ...lines)
          const before = await keysIn(rig)
          const omitted = await rig.incomplete(rig, '--keys', '*', ...flags)
          assert.deepEqual(Object.keys(omitted), ['orders'])
          assert.match(`${omitted.orders}`, why)
          assert.deepEqual(await keysIn(rig), [...before, 'plain'].sort())
        }
      await rig.empty()
      assert.match((await rig.restore('--keys', 'orders:*')).warnings[0], /without their list/)
    }),

  'no half of a queue returns from within its deletion': (_, rig) =>
    withClient(rig, async client => {
      await filled(client)
      await rig.lines('SET other 1', 'XJOB DROP orders BEGIN', `UNLINK ${KEYS[2]}`)
      await rig.backUp()
      await rig.empty()
      assert.match(await rig.refusal(rig, 10, '--keys', 'orders'), /was being deleted/)
      for (const flags of [[], ['--keys', '*']]) {
        await rig.empty()
        const { loaded, warnings } = await rig.restore(...flags)
        assert.deepEqual([loaded, await keysIn(rig)], [1, ['other']])
        assert.match(warnings[0], /orders: the queue was being deleted/)
      }
    }),

  'a partitioned queue is exported, imported and skipped as a whole': (plain, rig) =>
    withClient(rig, async client => {
      const file = `${rig.store}.rdb`
      const run = async (at: Rig, ...words: string[]): Promise<string> => {
        const { code, stdout, stderr } = await at.slotcast(words)
        assert.equal(code, 0, stdout + stderr)
        return stderr
      }
      const source = await filled(client)
      await source.configure({ paused: false })
      const { settings } = await source.describe()
      await rig.lines('SET orders:other 1')
      const words = ['export', '--lossy', '--out', file]
      assert.match(
        await run(rig, ...words, '--slots', '0-8191'),
        /only 2 of the 4 partitions of the queue orders/,
      )
      assert.equal(await run(rig, ...words), '')
      await run(plain, 'migrate', 'import', file)
      await withClient(plain, async other => {
        const queue = other.queue<number>('orders')
        await queue.add(JOBS)
        const done: number[] = []
        queue.work(({ data }) => void done.push(data))
        await until(() => done.length > JOBS, 'all jobs are done', WITHIN_MS)
        assert.deepEqual(sorted(done), upTo(JOBS + 1))
        assert.deepEqual((await queue.describe()).settings, settings)
      })
      await rig.empty()
      await run(rig, 'migrate', 'import', file, '--skip-keys', 'orders')
      assert.deepEqual(await keysIn(rig), ['orders:other'])
    }),
}
