import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../../src/base/level.ts'
import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import { isError } from '../../../../src/machine/command.ts'
import { queueStateOf } from '../../../../src/machine/stream/jobs/queue-state.ts'
import type { Stream } from '../../../../src/machine/stream/stream.ts'
import { QueueRig } from './rig.ts'

class JobsRig extends QueueRig {
  readonly caller = { account: this.asker.session.account, address: 'test:1', database: 0 }

  constructor() {
    super(LEVELS.max)
    this.broker.queues.start()
  }

  /** Gives each stream of the queue two waiting jobs, a running one, two delayed ones, and a dead one in each group. */
  fill(queue: string, partitions?: number): void {
    const settings = { groups: ['audit'], backoffMs: [60_000, 60_000] as const }
    this.broker.jobs.configure(this.caller, { queue, partitions, settings }, reply =>
      assert.ok(!isError(reply)),
    )
    this.pass(1)
    for (const key of partitions ? partitionKeysOf(queue, partitions) : [queue]) {
      for (let i = 0; i < 5; i += 1) this.run(`XADD ${key} * data 1`)
      this.run(`XADD ${key} DELAY 60000 * data 1`)
      this.run(`XNACK ${key} workers FATAL IDS 1 ${this.take(key, 'workers')}`)
      this.run(`XNACK ${key} audit FATAL IDS 1 ${this.take(key, 'audit')}`)
      this.run(`XNACK ${key} workers FAIL IDS 1 ${this.take(key, 'workers')}`)
      this.take(key, 'workers')
    }
  }

  take(key: string, group: string): string {
    const reply = this.ask(`XREADGROUP GROUP ${group} w COUNT 1 STREAMS ${key} >`)
    return /\d+-\d+/.exec(JSON.stringify(reply))?.[0] ?? assert.fail('no job')
  }

  names(options = ''): string[] {
    return this.queues(`TYPE jobs ${options}`).queues.map(({ key }) => key)
  }
}

test('a queue without a worker is listed although its jobs have further fields', () => {
  const rig = new JobsRig()
  const further = (count: number) => Array.from({ length: count }, (_, i) => `f${i} x`).join(' ')
  rig.run('XADD tenant * data 1 tenant a', 'XADD tomorrow DELAY 60000 * data 1 tenant a')
  rig.run(`XADD full * data 1 id a order b timeout-ms 9 keep-result 1 ${further(64)}`)
  rig.run('XADD text * data hello tenant a', 'XADD second * type sale data 1')
  rig.run('XADD mixed * data 1 type sale id 7', `XADD wide * data 1 ${further(65)}`)
  rig.run('XADD grouped * data 1 type sale', 'XGROUP CREATE grouped readers 0')
  assert.deepEqual(rig.names(), ['full', 'tenant', 'tomorrow'])
  // Only a field of its own tells a job from an event well enough for a warning.
  rig.pass(31)
  assert.deepEqual(
    rig.findings().findings.flatMap(({ cause, key }) => (cause === 'no-worker' ? key : [])),
    ['full'],
  )
  rig.run('DEL tenant', 'XADD tenant * line 1')
  assert.deepEqual(rig.names(), ['full', 'tomorrow'])
})

test('a queue of jobs is one row, whose counts are those of its description', () => {
  const rig = new JobsRig()
  rig.fill('plain')
  rig.fill('split', 3)
  rig.run('XADD events * kind click', 'XGROUP CREATE events readers 0', 'RPUSH list 1')
  rig.run('XADD unworked * data 1', 'XADD tomorrow DELAY 60000 * data 1')
  const { queues, total } = rig.queues('TYPE jobs')
  assert.deepEqual([rig.names(), total], [['plain', 'split', 'tomorrow', 'unworked'], 4])
  assert.partialDeepStrictEqual(
    queues.map(({ jobs }) => jobs),
    [
      { waiting: 2, running: 1, delayed: 2, dead: 1, furtherDead: 1, workers: 1 },
      { waiting: 6, running: 3, delayed: 6, dead: 3, furtherDead: 3, workers: 1 },
      { waiting: 0, delayed: 1, workers: 0 },
      { waiting: 1, delayed: 0, workers: 0 },
    ],
  )
  let compared = 0
  for (const { key, jobs } of queues)
    rig.broker.jobs.describe(rig.caller, { queue: key }, described => {
      assert.ok(!isError(described))
      const { waiting, running, delayed, dead } = described.counts
      assert.partialDeepStrictEqual(jobs, { waiting, running, delayed, dead })
      compared += 1
    })
  rig.pass(1)
  assert.equal(compared, 4)
  assert.deepEqual(rig.names('KEYS 3 tomorrow split events'), ['split', 'tomorrow'])
  const streams = rig.queues('KEYS 3 events plain split').queues
  assert.deepEqual(
    streams.map(({ deadLetters }) => deadLetters),
    [undefined, 2, 6],
  )
})

test('queues of jobs come in pages by their counts, and only those that the user may read', () => {
  const rig = new JobsRig()
  rig.run('XADD a * data 1', 'XADD d DELAY 60000 * data 1')
  rig.fill('b')
  rig.fill('c', 2)
  const { queues, next } = rig.queues('TYPE jobs SORT dead COUNT 2')
  assert.deepEqual(
    [queues.map(({ key }) => key), rig.names(`SORT dead AFTER ${next}`)],
    [
      ['c', 'b'],
      ['a', 'd'],
    ],
  )
  assert.equal(rig.ask('SLOTCAST QUEUES SORT dead'), '!ERR SORT dead needs TYPE jobs')
  rig.become('ann', '+@all ~b ~{d}:later')
  assert.deepEqual(rig.names(), ['b'])
})

test('a worker counts once, for as long as it waits, and not after it has left', () => {
  const rig = new JobsRig()
  rig.fill('q', 2)
  rig.run(...partitionKeysOf('q', 2).map(key => `XGROUP DELCONSUMER ${key} workers w`))
  const outcome = { kind: 'done', result: Buffer.alloc(0) } as const
  const tokens: string[] = []
  const finish = () => ({ outcomes: tokens.splice(0).map(token => ({ token, outcome })) })
  const open = { queues: ['q'], group: 'workers', worker: 'w', concurrency: 1, settings: {} }
  const worker = rig.broker.jobs.work(
    rig.caller,
    { ...open, held: [], resumes: false },
    {
      isFull: false,
      send: ({ jobs }) => void tokens.push(...jobs.map(({ token }) => token)),
      end() {},
    },
  )
  assert.ok(!isError(worker))
  const workers = (): number | undefined => rig.queues('TYPE jobs').queues[0]?.jobs?.workers
  for (const seconds of [8, 120]) {
    rig.pass(seconds, () => worker.receive(finish()))
    assert.equal(workers(), 1)
  }
  worker.close()
  rig.pass(11)
  assert.equal(workers(), 0)
})

test('a stream of dead jobs is no queue, whoever reads it', () => {
  const rig = new JobsRig()
  rig.fill('q')
  rig.fill('{shop}:dead:letters')
  rig.run('XGROUP CFGSET q audit DEADLETTER {q}:graves')
  rig.run(`XNACK q audit FATAL IDS 1 ${rig.take('q', 'audit')}`)
  rig.run(
    'XGROUP CREATE {q}:dead:audit workers 0',
    'XGROUP CFGSET {q}:dead:audit workers LEASE 999',
  )
  for (const key of ['{q}:dead:workers', '{q}:graves', '{q}:later']) {
    rig.run(`XGROUP CREATE ${key} notices 0`)
    // A restore leaves this state in a stream that has a group and has carried journals.
    queueStateOf(rig.shard().machine.keyspace.inspect(key) as Stream)
  }
  assert.deepEqual(rig.names(), ['q', '{shop}:dead:letters'])
  rig.run('XTRIM {q}:dead:workers MAXLEN 0')
  assert.deepEqual(rig.names(), ['q', '{shop}:dead:letters'])
})
