// Whole commands on a real server of S3 that misbehaves. The node has the samples before and after each case.

import assert from 'node:assert/strict'
import { randomBytes, randomUUID } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Ask } from '../../compat/migrate/every-type.ts'
import { command, jsonOf } from '../../support/backup/command-line.ts'
import { FAULTS, faultyProxy, refusal, stalled } from '../../support/backup/faulty-proxy.ts'
import { contentsOf, SAMPLE_KEYS } from '../../support/backup/samples.ts'
import { AWS_VARIABLES, BUCKET } from '../../support/backup/seaweed.ts'
import { Scratch } from '../../support/rdb-files.ts'
import { Program, SLOTCAST } from '../ctl-process.ts'

type Setting = { ask: Ask; address: readonly string[]; server: string }

const storeAt = ({ endpoint }: { endpoint: string }) => [
  `s3://${BUCKET}/${randomUUID()}`,
  '--s3-endpoint',
  endpoint,
]

export const FAULTY_STORES: Record<string, (setting: Setting) => Promise<void>> = {
  async 'backup and restore succeed although one request in ten fails'({ ask, address, server }) {
    const faults = Object.values(FAULTS)
    using proxy = await faultyProxy(
      server,
      count => count % 10 === 0 && faults[(count / 10) % faults.length],
    )
    const store = storeAt(proxy)
    const keys = [...SAMPLE_KEYS]
    for (let round = 0; round < 12; round += 1) {
      keys.push(`round:${round}`)
      await ask('SET', `round:${round}`, randomBytes(20_000).toString('hex'))
      await jsonOf('backup', 'now', ...store, ...address)
    }
    const { points, gaps } = await jsonOf('backup', 'verify', ...store, '--replay')
    assert.deepEqual([points, gaps], [12, []])
    const contents = await contentsOf(ask, keys)
    await ask('FLUSHALL')
    const { code, stderr } = await command('restore', ...store, ...address)
    assert.equal(code, 0, stderr)
    assert.match(stderr, /^slotcast: cannot .*; retrying$/m)
    assert.deepEqual(await contentsOf(ask, keys), contents)
  },

  async 'lost answers to all writes cost no base, and look like no other agent'({
    address,
    server,
  }) {
    let puts = 0
    using proxy = await faultyProxy(
      server,
      (_, { method }) => method === 'PUT' && ++puts % 2 === 1 && FAULTS.lostAnswer,
    )
    const store = storeAt(proxy)
    await jsonOf('backup', 'now', ...store, ...address)
    const { points, bases } = await jsonOf('backup', 'verify', ...store)
    assert.deepEqual([points, bases], [1, 2])
    assert.doesNotMatch(`${proxy.requests}`, /DELETE/)
  },

  async 'a 501 for If-None-Match names --single-agent, which works'({ address, server }) {
    using proxy = await faultyProxy(
      server,
      (_, { headers }) => 'if-none-match' in headers && refusal(501, 'NotImplemented'),
    )
    const store = storeAt(proxy)
    const { code, stderr } = await new Program(
      [SLOTCAST, 'backup', 'run', ...store, ...address],
      AWS_VARIABLES,
    ).ended
    assert.match(stderr, /^slotcast: .*NotImplemented.*If-None-Match.*--single-agent\n$/)
    assert.equal(code, 1)
    await jsonOf('backup', 'now', ...store, ...address, '--single-agent')
    await jsonOf('backup', 'verify', ...store)
    assert.equal((await jsonOf('backup', 'list', ...store)).clusters[0].verification.ok, true)
  },

  async 'an export that waits for the store ends on SIGHUP, and leaves no draft'({
    address,
    server,
  }) {
    const isDownload = (request: string) => /^GET .*\.zst/.test(request)
    using proxy = await faultyProxy(
      server,
      (_, { method, url }) => isDownload(`${method} ${url}`) && stalled,
    )
    const store = storeAt(proxy)
    await jsonOf('backup', 'now', ...store, ...address)
    const { path } = new Scratch()
    const program = new Program(
      [SLOTCAST, 'export', '--out', join(path, 'out.rdb'), '--from', ...store],
      AWS_VARIABLES,
    )
    await program.until(() => proxy.requests.some(isDownload))
    const drafts = readdirSync(path)
    program.child.kill('SIGHUP')
    const { code, stderr } = await program.ended
    assert.equal(stderr, 'slotcast: the export was stopped, and no file was written\n')
    assert.deepEqual([code, drafts.length, readdirSync(path)], [1, 1, []])
  },

  async 'an agent that ended while it verified does not verify again at once'({ address, server }) {
    let hangs = true
    using proxy = await faultyProxy(
      server,
      (_, { method, url }) => hangs && method === 'GET' && `${url}`.includes('.zst') && stalled,
    )
    const store = storeAt(proxy)
    const count = (request: RegExp) => proxy.requests.filter(each => request.test(each)).length
    for (const isFarEnough of [
      () => count(/^GET .*\.zst/) > 0,
      (stdout: string) =>
        /the verification of .* has not finished, and the next is due at/.test(stdout),
    ]) {
      const agent = new Program([SLOTCAST, 'backup', 'run', ...store, ...address], AWS_VARIABLES)
      await agent.until(() => isFarEnough(agent.stdout)).finally(() => agent.child.kill())
      await agent.ended
      assert.equal(count(/^PUT .*-started/), 1)
    }
    hangs = false
    assert.equal((await jsonOf('backup', 'list', ...store)).clusters[0].verification, null)
    await jsonOf('backup', 'verify', ...store)
    assert.equal(count(/^DELETE .*-started/), 1)
  },
}
