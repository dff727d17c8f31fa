// One partitioned queue with producers and workers in all languages, while primaries and workers are killed and the
// cluster grows from three nodes to five. No job is lost or added twice, and each key keeps its order.

import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { closeSync, globSync, openSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { entryIn, partitionKeysOf } from '../../../src/base/partitions.ts'
import { type Client, connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { ctl, grow } from '../../chaos/elastic-steps.ts'
import { awaitReplayed } from '../../chaos/replayed.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { NONE } from './job-cases.ts'
import { JobProgram } from './job-program.ts'
import { chosenLanguages } from './languages.ts'

const QUEUE = 'orders'
const PARTITIONS = partitionKeysOf(QUEUE, 16)
/** `kills`: of primaries, before and after the growth. `pace`: a batch is that fraction of the jobs that are left. */
const SIZE = {
  jobs: 100_000,
  keys: 1_000,
  workers: 40,
  kills: [3, 3],
  leaseMs: 10_000,
  pace: 1 / 400,
}
const STARTS_AT_ONCE = 5
const BATCH_EVERY_MS = 200
const WAIT_MS_MAX = 600_000

type Command = readonly [language: string, words: readonly string[]]

/** A process for each worker. All append their events to one file, which so has them in their true order. */
class Workers {
  readonly #path: string
  readonly #commands: readonly Command[]
  readonly #running: ChildProcess[] = []
  readonly #errors = new Map<ChildProcess, string>()
  readonly languageOfPid = new Map<number, string>()

  constructor(path: string, commands: readonly Command[]) {
    this.#path = path
    this.#commands = commands
  }

  get events() {
    const lines = readFileSync(this.#path, 'utf8').split('\n')
    return lines.slice(0, -1).map(line => JSON.parse(line))
  }

  /** Workers get a low priority to spare the nodes, but only once connected: a starting JVM would starve. */
  async start(count: number): Promise<void> {
    const pids = Array.from({ length: count }, () => this.#spawn())
    const areConnected = (): boolean => {
      this.checkRunning()
      return readFileSync(this.#path, 'latin1').split('"ready"').length > this.languageOfPid.size
    }
    await until(areConnected, 'the workers have connected', WAIT_MS_MAX, 500)
    // On Linux each thread has its own priority.
    const threads = globSync(pids.map(pid => `/proc/${pid}/task/*`)).map(path => basename(path))
    spawnSync('renice', ['10', '-p', ...pids.map(String), ...threads])
  }

  #spawn(): number {
    const [language, words] = this.#commands[this.languageOfPid.size % this.#commands.length]
    const output = openSync(this.#path, 'a')
    // Unbuffered, Python writes a line and its end apart.
    const env = { ...process.env, PYTHONUNBUFFERED: '' }
    const child = spawn(words[0], words.slice(1), { env, stdio: ['pipe', output, 'pipe'] })
    closeSync(output)
    child.stderr.on('data', text =>
      this.#errors.set(child, `${this.#errors.get(child) ?? ''}${text}`.slice(-2_000)),
    )
    child.stdin.on('error', () => {})
    child.stdin.write(`${JSON.stringify({ do: 'work', queue: QUEUE, concurrency: 5 })}\n`)
    this.#running.push(child)
    this.languageOfPid.set(child.pid, language)
    return child.pid
  }

  /** Kills the oldest ones, and starts others. */
  async replace(count: number): Promise<void> {
    this.checkRunning()
    for (const child of this.#running.splice(0, count)) child.kill('SIGKILL')
    await this.start(count)
  }

  checkRunning(): void {
    for (const child of this.#running) {
      const worker = `a worker in ${this.languageOfPid.get(child.pid)}`
      const end = child.exitCode ?? child.signalCode
      assert.equal(end, null, `${worker} has ended with ${end}: ${this.#errors.get(child) ?? ''}`)
    }
  }

  end(): void {
    for (const child of this.#running) child.kill('SIGKILL')
  }
}

/** Job `n` has the key `n % SIZE.keys`, and each key has one producer. @returns the number of each entry's job */
async function produce(
  programs: readonly JobProgram[],
  isPaced: () => boolean,
): Promise<Map<string, number>> {
  const all = Array.from({ length: SIZE.jobs }, (_, n) => ({
    data: { n, sleepMs: n % 20 },
    order: `clé-${n % SIZE.keys}`,
    ...(n % 3 === 0 && { id: `job-${n}` }),
  }))
  const numbers = new Map<string, number>()
  const addOwn = async (program: JobProgram, turn: number): Promise<void> => {
    const left = all.filter((_, n) => (n % SIZE.keys) % programs.length === turn)
    while (left.length > 0) {
      const jobs = left.splice(0, isPaced() ? Math.ceil(left.length * SIZE.pace) : 500)
      const [added] = await Promise.all([
        program.ask('addMany', QUEUE, { jobs }),
        sleep(BATCH_EVERY_MS),
      ])
      for (const [i, { entryId, duplicate }] of added.entries()) {
        assert.equal(duplicate, false, entryId)
        numbers.set(entryId, jobs[i].data.n)
      }
    }
  }
  await Promise.all(programs.map(addOwn))
  return numbers
}

async function disturb(
  cluster: LocalCluster,
  workers: Workers,
  goOn: (after: string) => Promise<void>,
): Promise<void> {
  const share = Math.floor(SIZE.workers / 4)
  const killPrimaries = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i += 1) {
      const node = cluster.node(await cluster.leaderOf(PARTITIONS[i * 5]))
      await node.kill()
      await Promise.all([workers.replace(share), goOn(`n${node.number} is killed`)])
      node.start()
      await awaitReplayed(cluster, node.number, WAIT_MS_MAX)
    }
  }
  await goOn('the start')
  await killPrimaries(SIZE.kills[0])
  await grow(cluster, 2)
  await Promise.all([workers.replace(share), ctl(cluster, 'rebalance --apply --timeout 5m')])
  const isSpread = async (): Promise<boolean> =>
    new Set(await Promise.all(PARTITIONS.map(key => cluster.leaderOf(key)))).size === 5
  await until(isSpread, 'each node leads partitions', WAIT_MS_MAX, 200)
  await goOn('the rebalance')
  await killPrimaries(SIZE.kills[1])
}

async function checkStored(admin: Client, added: ReadonlyMap<string, number>): Promise<void> {
  let count = 0
  for (const [index, key] of PARTITIONS.entries())
    for (const entry of await admin.streams.range(key)) {
      assert.equal(JSON.parse(entry.get('data')).n, added.get(entryIn(index, entry.id)))
      count += 1
    }
  assert.deepEqual([count, added.size], [SIZE.jobs, SIZE.jobs])
}

/** @returns how many attempts were repetitions */
function checkOrder(workers: Workers, added: ReadonlyMap<string, number>): number {
  const finished = new Set<number>()
  const deliveries = new Map<number, number>()
  let starts = 0
  for (const { event, entryId, delivery, text } of workers.events) {
    assert.notEqual(event, 'failed', text)
    const n = added.get(entryId)
    if (event === 'finished') finished.add(n)
    if (event !== 'started') continue
    starts += 1
    assert.ok(n < SIZE.keys || finished.has(n - SIZE.keys), `job ${n} has begun too early`)
    // A worker that has stalled for a whole lease may still begin an attempt that another has replaced.
    if (delivery < deliveries.get(n)) continue
    assert.ok(!deliveries.has(n + SIZE.keys), `job ${n} has begun after the next of its key`)
    deliveries.set(n, delivery)
  }
  assert.equal(finished.size, SIZE.jobs)
  return starts - SIZE.jobs
}

async function checkLanguages(admin: Client, { languageOfPid }: Workers): Promise<void> {
  const idle = new Set(languageOfPid.values())
  for await (const { worker = '' } of admin.queue(QUEUE).list('done'))
    idle.delete(languageOfPid.get(Number(worker.split('-').at(-2))))
  assert.deepEqual([...idle], [], 'each language has done jobs')
}

test(`${SIZE.jobs} jobs keep their order through kills and growth`, {
  timeout: 1_200_000,
  skip: ONLY_FULL,
}, async t => {
  const built = chosenLanguages(t).flatMap(({ jobCommands }) =>
    Object.entries(jobCommands?.() ?? {}),
  )
  if (built.length === 0) return
  await LocalCluster.run({}, async cluster => {
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
    const commands = built.map(([name, words]): Command => [name, [...words, addresses]])
    const admin = await connect(addresses, { connectMs: 10_000, deadlineMs: 60_000 })
    const queue = admin.queue(QUEUE, { partitions: PARTITIONS.length })
    const done = async (): Promise<number> => (await queue.describe()).counts.done
    const workers = new Workers(join(cluster.directory, 'events'), commands)
    const producers: JobProgram[] = []
    const goOn = async (after: string): Promise<void> => {
      const before = await done()
      const goal = Math.min(before + SIZE.jobs / 100, SIZE.jobs)
      await until(async () => (await done()) >= goal, `jobs after ${after}`, WAIT_MS_MAX, 200)
      t.diagnostic(`after ${after}: ${before} jobs done`)
    }
    try {
      await queue.configure({ leaseMs: SIZE.leaseMs, maxDeliveries: 0, keepFinished: Infinity })
      await Promise.all(commands.map(async each => producers.push(await JobProgram.start(...each))))
      for (let i = 0; i < SIZE.workers; i += STARTS_AT_ONCE) await workers.start(STARTS_AT_ONCE)
      let isDisturbed = true
      const [added] = await Promise.all([
        produce(producers, () => isDisturbed),
        disturb(cluster, workers, goOn).finally(() => {
          isDisturbed = false
        }),
      ])
      await until(async () => (await done()) >= SIZE.jobs, 'all jobs are done', WAIT_MS_MAX, 200)
      assert.deepEqual((await queue.describe()).counts, { ...NONE, done: SIZE.jobs })
      workers.checkRunning()
      workers.end()
      await checkStored(admin, added)
      await checkLanguages(admin, workers)
      t.diagnostic(`${checkOrder(workers, added)} attempts were repetitions`)
    } finally {
      workers.end()
      for (const program of producers) program.signal('SIGKILL')
      await admin.close()
    }
  })
})
