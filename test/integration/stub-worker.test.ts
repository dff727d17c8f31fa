// examples/stub-worker, with stubs that protoc makes from proto/.

import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { credentials } from '@grpc/grpc-js'
import { JobState } from '../../src/gen/slotcast/v1/job.ts'
import {
  JobServiceAddRequest,
  JobServiceClient,
  JobServiceConfigureRequest,
  JobServiceDescribeRequest,
  JobServiceWaitRequest,
} from '../../src/gen/slotcast/v1/job_service.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { askAt } from '../chaos/connection.ts'
import { until } from '../support/until.ts'

const PYTHON = '/usr/bin/python3'
const PLUGIN = '/usr/bin/grpc_python_plugin'
const PROTO = join(import.meta.dirname, '../../proto')
const WORKER = join(import.meta.dirname, '../../examples/stub-worker/worker.py')
const QUEUE = 'squares'
const JOBS = 40
const LEASE_S = 4
const WAIT_MS = 40_000

const tools = [
  spawnSync(PYTHON, ['-c', 'import grpc, google.protobuf']),
  spawnSync('protoc', ['--version']),
  spawnSync(PLUGIN),
]
const skip =
  tools.some(({ status }) => status !== 0) && 'grpcio, protoc or its plugin for Python is missing'

const REQUESTS = {
  add: JobServiceAddRequest,
  configure: JobServiceConfigureRequest,
  describe: JobServiceDescribeRequest,
  wait: JobServiceWaitRequest,
}

function call(node: JobServiceClient, method: keyof typeof REQUESTS, fields: object) {
  const request = REQUESTS[method].fromPartial({ queue: QUEUE, ...fields })
  return promisify(node[method]).call(node, request, { deadline: Date.now() + WAIT_MS })
}

test('the worker with only stubs has at most 60 lines', () => {
  assert.ok(readFileSync(WORKER, 'utf8').trimEnd().split('\n').length <= 60)
})

test('at a follower it does each job once, through a broken call and a kill of the leader', {
  skip,
  timeout: 180_000,
}, async t => {
  const stubs = mkdtempSync(join(tmpdir(), 'slotcast-stubs-'))
  t.after(() => rmSync(stubs, { recursive: true }))
  const outputs = [
    `--python_out=${stubs}`,
    `--grpc_out=${stubs}`,
    `--plugin=protoc-gen-grpc=${PLUGIN}`,
  ]
  execFileSync('protoc', [...outputs, ...globSync('slotcast/v1/*.proto', { cwd: PROTO })], {
    cwd: PROTO,
  })

  await LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const leader = await cluster.leaderOf(QUEUE)
    const [follower, other] = [1, 2, 3].filter(number => number !== leader)
    const node = new JobServiceClient(cluster.grpcAddress(other), credentials.createInsecure())
    t.after(() => node.close())
    await call(node, 'configure', { settings: { lease: { seconds: BigInt(LEASE_S) } } })
    // The first job runs through the faults.
    const jobs = Array.from({ length: JOBS }, (_, n) => ({
      id: `${n}`,
      data: Buffer.from(JSON.stringify({ n, seconds: n === 0 ? LEASE_S : 0.4 })),
      keepResult: true,
    }))
    await call(node, 'add', { jobs })

    const worker = spawn(PYTHON, [WORKER, cluster.grpcAddress(follower), QUEUE], {
      env: { ...process.env, PYTHONPATH: stubs },
    })
    t.after(() => worker.kill('SIGKILL'))
    let log = ''
    worker.stderr.on('data', text => {
      log += text
    })
    const done = async (): Promise<number> => {
      assert.equal(worker.exitCode, null, log)
      return Number((await call(node, 'describe', {})).counts.done)
    }
    await until(async () => (await done()) > 0, 'a first job', WAIT_MS, 100)
    await askAt(cluster.respPort(follower), ['CLIENT', 'KILL', 'TYPE', 'normal'])
    const before = await done()
    await until(async () => (await done()) > before + 3, 'jobs of a second call', WAIT_MS, 100)
    assert.match(log, /reopening/)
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
