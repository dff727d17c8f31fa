// Producers and workers of 0.3, of 0.4 and of this build share queues while nodes of 0.4 are upgraded one by one, and
// after the cluster version has risen. Each has only the rights that the manual of its release asks for.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LEVELS } from '../../src/base/level.ts'
import { type Client, connect } from '../../src/client/index.ts'
import { NodeDisk } from '../../src/storage/node-disk.ts'
import { readBelonging } from '../../src/storage/roster-file.ts'
import { JobProgram } from '../compat/grpc-clients/job-program.ts'
import { bundledProgram } from '../compat/grpc-clients/typescript-build.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_3,
  RELEASE_0_4,
} from '../support/earlier-build.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { slotcast } from './operator.ts'
import { awaitReplayed } from './replayed.ts'

const WITHIN_MS = 60_000
const ADD_EVERY_MS = 100
const ROOTS = {
  '0.3': earlierBuild(RELEASE_0_3),
  '0.4': earlierBuild(RELEASE_0_4),
  present: join(import.meta.dirname, '../..'),
}
type Release = keyof typeof ROOTS

const WORK = '+xgroup|create +xgroup|cfgset +xcfgset +xreadgroup +xack +xnack +xclaim'
const PARTITIONS = '~parted ~parted:* +xjob|partitions'
const RIGHTS = {
  'old-producer': '~plain ~{plain}:id:* +xadd +eval +get +set',
  'plain-producer': '~plain +xadd',
  'plain-worker': `~plain* ${WORK}`,
  'parted-producer': `${PARTITIONS} +xadd`,
  'parted-worker': `${PARTITIONS} ${WORK}`,
}
/** The queue, the group, and the releases of its workers. Those of `workers` also add jobs. */
const GROUPS: readonly (readonly [string, string, readonly Release[]])[] = [
  ['plain', 'workers', ['0.3', '0.4', 'present']],
  ['plain', 'billing', ['0.4', 'present']],
  ['parted', 'workers', ['0.4', 'present']],
  ['parted', 'billing', ['0.4', 'present']],
]
const GIVEN = { rate: { count: 50, perMs: 1_000 }, keepFinished: 7 }

type Member = { readonly queue: string; readonly group: string; readonly program: JobProgram }

class Services implements Disposable {
  readonly #addresses: string
  readonly #admin: Client
  readonly #commands = new Map<Release, string[]>()
  readonly #all: JobProgram[] = []
  readonly #workers: Member[] = []
  readonly #producers: Promise<void>[] = []
  /** The entries that were acknowledged, by queue. */
  readonly #added = { plain: new Set<string>(), parted: new Set<string>() }
  readonly #errors: string[] = []
  #isAdding = true

  constructor(addresses: string, admin: Client) {
    this.#addresses = addresses
    this.#admin = admin
    for (const [release, root] of Object.entries(ROOTS))
      this.#commands.set(release as Release, bundledProgram(root, 'jobs.mjs'))
  }

  async start(release: Release, user: keyof typeof RIGHTS): Promise<JobProgram> {
    const command = [...this.#commands.get(release), this.#addresses]
    const login = { SLOTCAST_USER: user, SLOTCAST_PASSWORD: 'pw' }
    const program = await JobProgram.start(`${user} of ${release}`, command, login)
    this.#all.push(program)
    return program
  }

  async begin(): Promise<void> {
    for (const [user, rules] of Object.entries(RIGHTS)) {
      const all = ['on', '>pw', '+cluster|shards', ...rules.split(' ')]
      await this.#admin.command('ACL', 'SETUSER', user, ...all)
    }
    await this.#admin.queue('plain').configure({ groups: ['billing'] })
    await this.#admin.queue('parted', { partitions: 4 }).configure({ groups: ['billing'] })
    for (const [queue, group, releases] of GROUPS)
      for (const release of releases) {
        const program = await this.start(release, `${queue}-worker`)
        program.work(queue, {
          concurrency: 2,
          leaseMs: 10_000,
          ...(group !== 'workers' && { group }),
        })
        this.#workers.push({ queue, group, program })
        if (group !== 'workers') continue
        const user = release === '0.3' ? 'old-producer' : `${queue}-producer`
        this.#producers.push(this.#produce(await this.start(release, user), queue))
      }
  }

  async #produce(program: JobProgram, queue: string): Promise<void> {
    for (let n = 0; this.#isAdding; n += 1) {
      const options = [{}, { id: `${program.name} ${n}` }, { order: program.name }][n % 3]
      await program.add(queue, n, options).then(
        entry => this.#added[queue].add(entry),
        error => this.#errors.push(error.message),
      )
      await sleep(ADD_EVERY_MS)
    }
  }

  /** Waits until every worker has finished further jobs. */
  async goOn(): Promise<void> {
    const more = ({ queue, program }: Member) =>
      program.until('finished', queue, program.told('finished', queue).length + 3)
    await Promise.all(this.#workers.map(more))
    assert.deepEqual(this.#errors, [])
  }

  /** Stops the producers, and waits until each group has run every job. */
  async drain(): Promise<void> {
    this.#isAdding = false
    await Promise.all(this.#producers)
    assert.deepEqual(this.#errors, [])
    for (const [queue, group] of GROUPS) {
      const own = this.#workers.filter(each => each.queue === queue && each.group === group)
      const left = (): string[] => {
        const finished = own.flatMap(({ program }) => program.told('finished', queue))
        return [...this.#added[queue].difference(new Set(finished.map(({ entryId }) => entryId)))]
      }
      await until(() => left().length === 0, '', WITHIN_MS, 100).catch(() =>
        assert.fail(`${group} of ${queue} has not run ${left()}`),
      )
    }
    for (const program of this.#all) assert.doesNotMatch(program.log, /NOPERM/, program.name)
  }

  [Symbol.dispose](): void {
    this.#isAdding = false
    for (const program of this.#all) program.signal('SIGKILL')
  }
}

/** Starts one more worker, and waits until it reads. */
async function joinQueue(admin: Client, program: JobProgram, queue: string, options = {}) {
  const consumers = () => admin.command('XINFO', 'CONSUMERS', queue, 'workers').catch(() => [])
  const before = (await consumers()).length
  program.work(queue, options)
  const reads = async () => (await consumers()).length > before
  await until(reads, `${program.name} reads ${queue}`, WITHIN_MS, 50)
}

async function raiseLevel(cluster: LocalCluster): Promise<void> {
  const address = cluster.grpcAddress(1)
  const { code, text } = await slotcast('ctl', 'upgrade', '--apply', '--address', address)
  assert.equal(code, 0, text)
  const hasRisen = ({ dataDir }) =>
    readBelonging(new NodeDisk(), dataDir).roster?.level === LEVELS.max
  await until(() => cluster.nodes.every(hasRisen), 'the level', WITHIN_MS, 50)
}

const skip = ONLY_FULL || (Object.values(ROOTS).includes(null) && NO_EARLIER_BUILD)

test('releases share queues during and after an upgrade', { skip, timeout: 400_000 }, t =>
  LocalCluster.run({ main: programIn(ROOTS['0.4']) }, async cluster => {
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
    const admin = await connect(addresses, { connectMs: 10_000 })
    t.after(() => admin.close())
    using services = new Services(addresses, admin)
    await services.begin()
    const givers = new Map<string, JobProgram>()
    const give = async (when: string): Promise<void> => {
      for (const release of ['0.3', '0.4'] as const) {
        const [queue, giver] = [
          `plain-${release}-${when}`,
          await services.start(release, 'plain-worker'),
        ]
        await joinQueue(admin, giver, queue, GIVEN)
        givers.set(queue, giver)
      }
    }
    await give('before')
    await services.goOn()
    for (const node of cluster.nodes) {
      assert.equal((await node.terminate()).code, 0)
      await services.goOn()
      node.start()
      await awaitReplayed(cluster, node.number)
      await services.goOn()
    }
    await raiseLevel(cluster)
    await services.goOn()
    await give('after')

    const omitter = await services.start('present', 'plain-worker')
    const settingsOf = async (queue: string) => (await admin.queue(queue).describe()).settings
    for (const [queue, giver] of givers)
      await t.test(`a worker without options leaves the settings of ${queue} alone`, async () => {
        await joinQueue(admin, omitter, queue)
        assert.partialDeepStrictEqual(await settingsOf(queue), GIVEN)
        giver.signal('SIGTERM')
        await Promise.all([giver.ended, omitter.ask('close', queue)])
        await joinQueue(admin, omitter, queue)
        const { keepFinished } = GIVEN
        assert.partialDeepStrictEqual(await settingsOf(queue), { rate: null, keepFinished })
      })

    // Now the workers of the releases set their queues up by the new rules.
    await cluster.node(1).kill()
    await services.goOn()
    await t.test('every acknowledged job runs in every group', () => services.drain())
  }),
)
