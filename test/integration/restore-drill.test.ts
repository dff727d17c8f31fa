// The steps of docs/backup.md after a FLUSHALL and after the loss of a cluster, while producers and workers run.

import assert from 'node:assert/strict'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect } from '../../src/client/client.ts'
import { UnrecoverableError } from '../../src/client/errors.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { asking, WITHIN_MS } from '../support/backup/asking.ts'
import { pasted } from '../support/backup/command-line.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/backup.md'), 'utf8')
/** In three shards. Each keeps another number of finished jobs. */
const QUEUES = { a: 0, b: 5, c: Infinity }
/** Retries go ahead of new jobs, so ever more failing ones would keep the workers from all others. */
const SLOW_BELOW = 15

type Data = { readonly n: number; readonly isSlow?: boolean }

/** Slow jobs fail until `isMended`. So at any time some are leased, in backoff, or held behind their key. */
class Application {
  readonly added: number[] = []
  readonly runs = new Map<number, number>()
  readonly #client: Client
  readonly #producers: Promise<void>[]
  #next = 0
  #isProducing = true
  isMended = false

  constructor(client: Client) {
    this.#client = client
    for (const [name, keepFinished] of Object.entries(QUEUES))
      client.queue<Data>(name).work(
        ({ data: { n, isSlow } }) => {
          if (n < 0) throw new UnrecoverableError('bad')
          if (isSlow && !this.isMended) throw new Error('not yet')
          this.runs.set(n, (this.runs.get(n) ?? 0) + 1)
        },
        {
          concurrency: 4,
          keepFinished,
          leaseMs: 3_000,
          maxDeliveries: 0,
          backoffMs: [200, 800],
          onFailure() {},
        },
      )
    this.#producers = Object.keys(QUEUES).map(name => this.#produce(name))
  }

  async #produce(name: string): Promise<void> {
    const kinds = [{}, { order: 'x' }, { delayMs: 700 }]
    for (let i = 0; this.#isProducing; i += 1) {
      const n = this.#next++
      const options = { id: `${n}`, ...kinds[i % kinds.length] }
      const adding = this.#client
        .queue<Data>(name)
        .add({ n, isSlow: i % 5 === 4 && i < SLOW_BELOW }, options)
      await adding.then(
        () => this.added.push(n),
        () => {},
      )
      await sleep(60)
    }
  }

  /** Waits until each queue has done a new job, and more have come. @returns the number of the first new one */
  async goOn(): Promise<number> {
    const [first, count] = [this.#next, this.added.length]
    for (const name of Object.keys(QUEUES)) {
      const n = this.#next++
      await this.#client.queue<Data>(name).add({ n })
      await until(() => this.runs.has(n), `${name} works`, WITHIN_MS)
    }
    await until(() => this.added.length > count + 45, 'jobs are added', WITHIN_MS)
    return first
  }

  async stop(): Promise<void> {
    this.#isProducing = false
    await Promise.all(this.#producers)
  }
}

async function drill(cluster: LocalCluster, client: Client, app: Application): Promise<void> {
  const run = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await pasted(
      line
        .replace('s3://acme/broker', join(cluster.directory, 'store'))
        .replace(/\bn\w*1:7101/, cluster.grpcAddress(1)),
    )
    assert.equal(code, 0, `${line}: ${stdout}${stderr}`)
    return stdout
  }
  const step = (pattern: RegExp) => run(pattern.exec(PAGE)?.[0] ?? assert.fail(`${pattern}`))
  const backUp = () => step(/slotcast backup now s3.*/)
  const letters = async () => (await client.queue('a').deadLetters()).length
  await client.queue('a').add({ n: -1 })
  await backUp()
  await app.goOn()
  const early = [...app.runs.keys()]
  await app.goOn()

  await asking(cluster)('FLUSHALL')
  await client.queue('a').add({ n: -2 })
  await app.goOn()
  await backUp()
  await run((await step(/slotcast backup find s3.*/)).split('before these: ')[1] ?? '')
  await app.goOn()

  const stored = [...app.added]
  await backUp()
  for (const node of cluster.nodes) await node.kill()
  for (const node of cluster.nodes) rmSync(node.dataDir, { recursive: true })
  for (const node of cluster.nodes) node.start()
  await cluster.awaitReady()
  const firstNew = await app.goOn()
  await step(/slotcast restore s3.* new1:7101 --keys.*/)
  await app.goOn()

  app.isMended = true
  await app.stop()
  const newer = app.added.filter(n => n >= firstNew)
  const missing = () => [...stored, ...newer].filter(n => !app.runs.has(n))
  await until(() => missing().length === 0, 'all jobs are done', WITHIN_MS).finally(() =>
    assert.deepEqual(missing(), []),
  )
  assert.deepEqual(
    [...early, ...newer].filter(n => app.runs.get(n) !== 1),
    [],
  )
  assert.equal(await letters(), 2)
}

test(
  'after a FLUSHALL and the loss of the cluster, the steps of the manual get every job done',
  { skip: ONLY_FULL },
  () =>
    LocalCluster.run({}, async cluster => {
      const client = await connect({ seeds: [cluster.grpcAddress(1)] })
      const app = new Application(client)
      await drill(cluster, client, app).finally(() => app.stop().then(() => client.close()))
    }),
)
