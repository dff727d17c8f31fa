// The workers of examples/stubs/python. compose/stub-example.ts has the other programs, and those in Rust.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { credentials, status } from '@grpc/grpc-js'
import { JobState } from '../../src/gen/slotcast/v1/job.ts'
import {
  JobServiceAddRequest,
  JobServiceClient,
  JobServiceConfigureRequest,
  JobServiceDescribeRequest,
  JobServiceGetRequest,
  JobServiceSignalRequest,
  JobServiceWaitRequest,
} from '../../src/gen/slotcast/v1/job_service.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { askAt } from '../chaos/connection.ts'
import { ONLY_FULL } from '../support/full.ts'
import { DEFAULT_CONFIG, MANUAL_CONFIG, missingNginx, startNginx } from '../support/nginx.ts'
import {
  makePythonStubs,
  missingPythonStubs,
  PYTHON,
  PYTHON_EXAMPLE,
} from '../support/python-stubs.ts'
import { until } from '../support/until.ts'

const WORKER = join(PYTHON_EXAMPLE, 'worker.py')
const STEPS = join(PYTHON_EXAMPLE, 'steps.py')
const STREAMS = join(PYTHON_EXAMPLE, 'streams.py')
const QUEUE = 'squares'
const JOBS = 40
const LEASE_S = 4
const WAIT_MS = 40_000

const skip = missingPythonStubs()

const REQUESTS = {
  add: JobServiceAddRequest,
  configure: JobServiceConfigureRequest,
  describe: JobServiceDescribeRequest,
  get: JobServiceGetRequest,
  signal: JobServiceSignalRequest,
  wait: JobServiceWaitRequest,
}

function call(node: JobServiceClient, method: keyof typeof REQUESTS, fields: object) {
  const request = REQUESTS[method].fromPartial({ queue: QUEUE, ...fields })
  return promisify(node[method]).call(node, request, { deadline: Date.now() + WAIT_MS })
}

function startWorker(
  t: TestContext,
  stubs: string,
  address: string,
  queue: string,
  childQueue?: string,
) {
  const args = childQueue ? [STEPS, address, queue, childQueue] : [WORKER, address, queue]
  const child = spawn(PYTHON, args, {
    env: { ...process.env, PYTHONPATH: stubs },
  })
  t.after(() => child.kill('SIGKILL'))
  const worker = { child, queue, log: '', ended: once(child, 'close') }
  child.stderr.on('data', text => {
    worker.log += text
  })
  return worker
}

function clientAt(t: TestContext, address: string): JobServiceClient {
  const client = new JobServiceClient(address, credentials.createInsecure())
  t.after(() => client.close())
  return client
}

test('the worker with only stubs has at most 60 lines', () => {
  assert.ok(readFileSync(WORKER, 'utf8').trimEnd().split('\n').length <= 60)
})

test('at a follower it does each job once, through a broken call and a kill of the leader', {
  skip,
  timeout: 180_000,
}, async t => {
  const stubs = makePythonStubs(t)
  await LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const leader = await cluster.leaderOf(QUEUE)
    const [follower, other] = [1, 2, 3].filter(number => number !== leader)
    const node = clientAt(t, cluster.grpcAddress(other))
    await call(node, 'configure', { settings: { lease: { seconds: BigInt(LEASE_S) } } })
    // The first job runs through the faults.
    const jobs = Array.from({ length: JOBS }, (_, n) => ({
      id: `${n}`,
      data: Buffer.from(JSON.stringify({ n, seconds: n === 0 ? LEASE_S : 0.4 })),
      keepResult: true,
    }))
    await call(node, 'add', { jobs })

    const worker = startWorker(t, stubs, cluster.grpcAddress(follower), QUEUE)
    const done = async (): Promise<number> => {
      assert.equal(worker.child.exitCode, null, worker.log)
      return Number((await call(node, 'describe', {})).counts.done)
    }
    await until(async () => (await done()) > 0, 'a first job', WAIT_MS, 100)
    await askAt(cluster.respPort(follower), ['CLIENT', 'KILL', 'TYPE', 'normal'])
    const before = await done()
    await until(async () => (await done()) > before + 3, 'jobs of a second call', WAIT_MS, 100)
    assert.match(worker.log, /reopening/)
    assert.ok((await done()) < JOBS - 4, 'jobs still wait')
    await cluster.node(leader).kill()

    for (const [n, { id }] of jobs.entries()) {
      const { job } = await call(node, 'wait', { id })
      assert.deepEqual(
        [job.state, `${job.result}`, job.deliveries],
        [JobState.JOB_STATE_DONE, `${n * n}`, 1],
      )
    }

    // An election extends leases, so only a job after it shows that pings are answered.
    const data = Buffer.from(JSON.stringify({ n: 1, seconds: 2 * LEASE_S }))
    await call(node, 'add', { jobs: [{ id: 'long', data }] })
    const { job } = await call(node, 'wait', { id: 'long' })
    assert.deepEqual([job.state, job.deliveries], [JobState.JOB_STATE_DONE, 1])
  })
})

test('the manual shows the loop of the example for streams', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/reference/grpc.md'), 'utf8')
  const [, loop = 'no loop'] = /```python\n(def at_leader[^`]*)```/.exec(page) ?? []
  assert.ok(readFileSync(STREAMS, 'utf8').includes(loop))
})

test('with stubs, a job has a step, children and a wait', { skip, timeout: 180_000 }, async t => {
  const stubs = makePythonStubs(t)
  await LocalCluster.run({ nodes: 1 }, async cluster => {
    const [address, queue] = [cluster.grpcAddress(1), 'orders']
    const node = clientAt(t, address)
    const parents = startWorker(t, stubs, address, queue, QUEUE)
    startWorker(t, stubs, address, QUEUE)
    const jobs = Object.entries({ good: '[2,3]', bad: '[2,"x"]' }).map(([id, data]) => ({
      id,
      data: Buffer.from(data),
      keepResult: true,
    }))
    await call(node, 'configure', { settings: { maxDeliveries: 1 } })
    await call(node, 'add', { queue, jobs })
    const good = { queue, job: { by: { $case: 'id', value: 'good' } } }
    const waits = async (): Promise<boolean> => {
      assert.equal(parents.child.exitCode, null, parents.log)
      return (await call(node, 'get', good)).job.waitsFor === 'approval'
    }
    await until(waits, 'the job waits for its approval', WAIT_MS, 50)
    const invoice = JSON.parse((await call(node, 'get', good)).job.cells[0].value)
    await call(node, 'signal', { ...good, name: 'approval', value: Buffer.from('"ann"') })
    const { job } = await call(node, 'wait', { queue, id: 'good' })
    assert.deepEqual(JSON.parse(job.result), { invoice, squares: [4, 9], approval: 'ann' })
    const { job: bad } = await call(node, 'wait', { queue, id: 'bad' })
    assert.equal(bad.state, JobState.JOB_STATE_DEAD)
    assert.match(bad.error, /child 1 \(dead\): TypeError/)
  })
})

/** @param node a node that no fault hits */
function checksOf(node: JobServiceClient, workers: readonly ReturnType<typeof startWorker>[]) {
  let lastId = 0
  const add = async ({ queue }, texts: readonly string[]): Promise<string[]> => {
    const jobs = texts.map(text => ({
      id: `${++lastId}`,
      data: Buffer.from(text),
      keepResult: true,
    }))
    await call(node, 'add', { queue, jobs })
    return jobs.map(({ id }) => id)
  }
  const expectOnce = async (worker, ids: readonly string[], state: JobState, result = '') => {
    for (const id of ids) {
      const { job } = await Promise.race([
        call(node, 'wait', { queue: worker.queue, id }),
        worker.ended.then(() => assert.fail(worker.log)),
      ])
      assert.deepEqual([job.state, `${job.result ?? ''}`, job.deliveries], [state, result, 1])
    }
  }
  const DONE = JobState.JOB_STATE_DONE
  const callsOf = ({ log }): number => log.split('reopening').length
  /** Each worker holds three jobs during the fault. @param number the node that it hits, or 0 */
  const survive = async (number: number, fault: () => unknown): Promise<void> => {
    const slow = '{"n":3,"seconds":1}'
    const ids = await Promise.all(
      workers.map(async worker => {
        const ids = await add(worker, [slow, slow, slow, '{"n":3}'])
        await expectOnce(worker, ids.slice(-1), DONE, '9')
        return ids
      }),
    )
    await fault()
    for (const [i, worker] of workers.entries()) {
      await until(() => callsOf(worker) > number, 'a call at the next node', WAIT_MS, 50)
      await expectOnce(worker, ids[i], DONE, '9')
    }
  }
  return { add, expectOnce, survive }
}

test('behind nginx', { skip: ONLY_FULL || skip || missingNginx, timeout: 180_000 }, async t => {
  const stubs = makePythonStubs(t)
  await LocalCluster.run({}, async cluster => {
    const nodes = [1, 2, 3].map(number => cluster.grpcAddress(number))
    await using plain = await startNginx(DEFAULT_CONFIG, nodes)
    await using manual = await startNginx(MANUAL_CONFIG, nodes)
    const node = clientAt(t, nodes[2])
    // The first call of each worker goes to n1, and the second to n2.
    const workers = Object.entries({ plain, manual }).map(([queue, { address }]) =>
      startWorker(t, stubs, address, queue),
    )
    const { add, expectOnce, survive } = checksOf(node, workers)

    await t.test('the worker leaves a frozen node', async () => {
      await survive(1, () => cluster.node(1).signal('SIGSTOP'))
      for (const { log } of workers) assert.match(log, /reopening: no ping/)
      cluster.node(1).signal('SIGCONT')
      await cluster.awaitReady()
      await cluster.awaitHome()
    })
    await t.test('it leaves a killed node', () => survive(2, () => cluster.node(2).kill()))
    await t.test('it outlasts a reload', () =>
      survive(0, () => Promise.all([plain.reload(), manual.reload()])),
    )
    await t.test(
      'it delivers over 1 MB of outcomes, also if it holds that much at once',
      async () => {
        for (const worker of workers) {
          await call(node, 'configure', { queue: worker.queue, settings: { maxDeliveries: 1 } })
          worker.log = ''
          // Python takes this data for broken UTF-16, and quotes all of it in the reason.
          const data = `x\0${'x'.repeat(599_999)}`
          const ids = await add(worker, Array(4).fill(data))
          await expectOnce(worker, ids, JobState.JOB_STATE_DEAD)
          const { job } = await call(node, 'wait', { queue: worker.queue, id: ids[3] })
          assert.match(job.error, /^UnicodeDecodeError/)
        }
        assert.match(workers[0].log, /reopening/)
        assert.doesNotMatch(workers[1].log, /RST_STREAM|413/)
      },
    )
    await t.test('an error of the broker ends it', async () => {
      await askAt(cluster.respPort(await cluster.leaderOf('text')), ['SET', 'text', 'a'])
      const worker = startWorker(t, stubs, plain.address, 'text')
      assert.deepEqual(await worker.ended, [1, null])
      assert.match(worker.log, /WRONGTYPE/)
    })
    await t.test('Wait is cut off at the read timeout, unless its own is shorter', async () => {
      const config = MANUAL_CONFIG.replace('grpc_read_timeout 1h', 'grpc_read_timeout 2s')
      await using hasty = await startNginx(config, nodes)
      const client = clientAt(t, hasty.address)
      const [id] = await add({ queue: QUEUE }, ['{}'])
      const error = await call(client, 'wait', { id }).catch(error => error)
      assert.deepEqual([error.code, error.metadata.get('slotcast-code')], [status.UNAVAILABLE, []])
      const { job } = await call(client, 'wait', { id, timeout: { nanos: 50_000_000 } })
      assert.equal(job.state, JobState.JOB_STATE_WAITING)
    })
  })
})
