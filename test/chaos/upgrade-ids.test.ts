// The TypeScript libraries of the releases and of this build share ids while a cluster of 0.5 is upgraded node by node,
// and afterwards, when this build's library keeps them in the table. All clients stay connected throughout.
//
// SLOTCAST_TEST_FULL=1 takes three nodes.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { type Client, connect, UnrecoverableError } from '../../src/client/index.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_3,
  RELEASE_0_5,
  releasesFrom,
} from '../support/earlier-build.ts'
import { IS_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { slotcast } from './operator.ts'
import { awaitReplayed } from './replayed.ts'

const WITHIN_MS = 60_000
const HOUR = 3_600_000
const ROOTS = new Map(releasesFrom(RELEASE_0_3).map(build => [build.name, earlierBuild(build)]))
const STATES = ['waiting', 'dead', 'done'] as const
const SCRIPT = 'return redis.pcall(unpack(ARGV))'

/** A waiting job needs a queue without workers. */
const queueOf = (state: string): string => (state === 'waiting' ? 'idle' : 'served')

class Libraries {
  readonly #present: Client
  readonly #all: ReadonlyMap<string, Client>
  readonly #jobs: { id: string; state: string; entry: string }[] = []

  constructor(present: Client, released: ReadonlyMap<string, Client>) {
    this.#present = present
    this.#all = new Map([...released, ['present', present]])
    const handle = ({ id, data }): string => {
      if (data === 'dead') throw new UnrecoverableError('it must die')
      return `result of ${id}`
    }
    present.queue('served').work(handle, { onFailure() {} })
  }

  /** Each library adds a job of each state. Then all jobs so far must be known to all. */
  async addAndCheck(when: string): Promise<void> {
    for (const [name, client] of this.#all)
      for (const state of STATES) {
        const id = `${state} of ${name} ${when}`
        const options = { id, ...(name !== '0.3' && { keepResult: true }) }
        const entry = await client.queue(queueOf(state)).add(state, options)
        this.#jobs.push({ id, state, entry })
      }
    const served = this.#present.queue('served')
    const hasEnded = async (): Promise<boolean> => {
      const { done, dead } = (await served.describe()).counts
      return done + dead >= (this.#jobs.length * 2) / 3
    }
    await until(hasEnded, 'the jobs have ended', WITHIN_MS, 20)
    await Promise.all([...this.#all].map(([name, client]) => this.#check(name, client)))
  }

  async #check(name: string, client: Client): Promise<void> {
    const checks = this.#jobs.map(async ({ id, state, entry }) => {
      const [queue, what] = [client.queue(queueOf(state)), `${name} asks for ${id}`]
      assert.equal(await queue.add('again', { id }), entry, what)
      // The library of 0.3 looks nothing up, and its jobs have no record.
      if (name === '0.3' || id.includes(' of 0.3 ')) return
      assert.equal((await queue.get(id))?.state, state, what)
      if (state === 'done') assert.equal(await queue.wait(id), `result of ${id}`, what)
      if (state === 'dead') await assert.rejects(queue.wait(id), /it must die/, what)
    })
    await Promise.all(checks)
    for (const state of name === '0.3' ? [] : STATES) {
      const listed: string[] = []
      for await (const { id } of client.queue(queueOf(state)).list(state)) listed.push(id)
      const expected = this.#jobs
        .filter(job => job.state === state && !(state === 'done' && job.id.includes(' of 0.3 ')))
        .map(({ id }) => id)
      assert.deepEqual(listed.sort(), expected.sort(), `${name} lists ${state}`)
    }
  }

  /** Whether the id that this build's library has added then is a key of its own. */
  async hasString(when: string): Promise<boolean> {
    // This command does not answer from the table.
    return (await this.#present.command('STRLEN', `{idle}:id:waiting of present ${when}`)) !== 0
  }
}

async function scriptErrors(client: Client): Promise<string[]> {
  const lines = ['XADD s JOB 9 TABLE * id a', 'XADDMANY s 1 JOB 9 TABLE * 1 id a']
  const errorOf = (line: string): Promise<string> =>
    client.command('EVAL', SCRIPT, 1, 's', ...line.split(' ')).then(
      reply => assert.fail(`${line} was answered ${reply}`),
      error => error.message,
    )
  return Promise.all(lines.map(errorOf))
}

async function refusesOptions(client: Client): Promise<void> {
  const queue = client.queue('options')
  for (const option of [{ unique: 'unfinished' }, { replace: true }] as const)
    await assert.rejects(queue.add(1, { id: 'a', ...option }), { reason: 'NOT_UPGRADED' })
  assert.equal(await client.command('EXISTS', 'options'), 0)
}

/** The options must see the jobs whose ids are strings. */
async function takesOptions(client: Client): Promise<void> {
  const unique = (state: string) =>
    client
      .queue(queueOf(state))
      .addOne('done', { id: `${state} of 0.5 before`, unique: 'unfinished' })
  const added = await Promise.all(STATES.map(unique))
  assert.deepEqual(
    added.map(({ duplicate }) => duplicate),
    [true, false, false],
  )
  const options = { id: 'a', delayMs: HOUR, replace: true }
  assert.equal((await client.queue('delayed').addOne(2, options)).replaced, true)
}

const skip = [...ROOTS.values()].includes(null) && NO_EARLIER_BUILD

test('libraries share ids during and after an upgrade from 0.5', { skip, timeout: 400_000 }, () =>
  LocalCluster.run(
    { main: programIn(ROOTS.get(RELEASE_0_5.name)), nodes: IS_FULL ? 3 : 1 },
    async cluster => {
      const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
      const present = await connect(addresses, { connectMs: 10_000 })
      const released = new Map<string, Client>()
      try {
        for (const [name, root] of ROOTS) {
          const library = await import(join(root, 'src/client/index.ts'))
          released.set(name, await library.connect(addresses, { connectMs: 10_000 }))
        }
        await upgrade(cluster, present, new Libraries(present, released))
      } finally {
        await Promise.all([present, ...released.values()].map(client => client.close()))
      }
    },
  ),
)

async function upgrade(cluster: LocalCluster, present: Client, all: Libraries): Promise<void> {
  await all.addAndCheck('before')
  await refusesOptions(present)
  await present.queue('delayed').add(1, { id: 'a', delayMs: HOUR })
  const errors = await scriptErrors(present)
  for (const node of cluster.nodes) {
    assert.equal((await node.terminate()).code, 0)
    node.start()
    await awaitReplayed(cluster, node.number)
    await all.addAndCheck(`with n${node.number}`)
    assert.equal(await all.hasString(`with n${node.number}`), true)
    await refusesOptions(present)
    assert.deepEqual(await scriptErrors(present), errors)
  }
  const address = cluster.grpcAddress(1)
  const { code, text } = await slotcast('ctl', 'upgrade', '--apply', '--address', address)
  assert.equal(code, 0, text)
  // The client has to notice the upgrade without being asked for one of the new options.
  let probes = 0
  const usesTable = async (): Promise<boolean> => {
    await present.queue('probes').add(1, { id: `${++probes}` })
    return (await present.command('EXISTS', '{probes}:@jobs')) === 1
  }
  await until(usesTable, 'the running client uses the table', WITHIN_MS, 100)
  await all.addAndCheck('after')
  assert.equal(await all.hasString('after'), false)
  await takesOptions(present)
}
