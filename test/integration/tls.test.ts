// Nodes with TLS: what `slotcast dev --tls` makes and prints works, and certificates change under load.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { Redis } from 'ioredis'
import { trialPaths } from '../../src/cli/dev/trial-paths.ts'
import { connect } from '../../src/client/client.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { makeCertificates } from '../support/certificates.ts'
import { ONLY_FULL } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { PROGRAM } from '../support/program.ts'
import { until } from '../support/until.ts'
import { ask, SlotcastProcess } from './slotcast-process.ts'

const run = promisify(execFile)
const root = mkdtempSync(join(tmpdir(), 'slotcast-tls-'))
const started: SlotcastProcess[] = []
after(async () => {
  for (const { child } of started) child.kill('SIGTERM')
  await Promise.all(started.map(({ ended }) => ended))
  rmSync(root, { recursive: true, force: true })
})

/** A slotcast command that must succeed. @returns what it prints */
async function slotcast(...args: readonly string[]): Promise<string> {
  return (await run(process.execPath, [PROGRAM, ...args])).stdout
}

test('dev --tls prints what its users need, and all of it works', {
  timeout: 120_000,
}, async () => {
  const base = await freePortBase(1)
  const words = ['dev', '--tls', '--nodes', '1', '--data-dir', root, '--port-base', `${base}`]
  const [resp, grpc, http] = [base + 1, base + 101, base + 301]
  const first = new SlotcastProcess(words)
  started.push(first)
  const paths = trialPaths(join(root, 'tls'))
  const flags = ['--cacert', paths.ca]
  const hint = await first.line(/^ready/)
  assert.ok(hint.endsWith(`try: redis-cli --tls --cacert ${paths.ca} -p ${resp}`), hint)
  await first.line(/^slotcast\/client: connect\(\{ seeds: .*tls: \{ ca: /)
  for (const key of [paths.caKey, paths.key, paths.clientKey])
    assert.equal(statSync(key).mode & 0o777, 0o600)

  const tls = { ca: readFileSync(paths.ca) }
  const redis = new Redis({ port: resp, tls })
  assert.equal(await redis.set('k', 'v'), 'OK')
  redis.disconnect()
  const client = await connect({ seeds: [`127.0.0.1:${grpc}`], tls })
  assert.equal(String(await client.command('GET', 'k')), 'v')
  await client.close()
  const address = `127.0.0.1:${grpc}`
  assert.match(
    await slotcast('ctl', 'status', '--address', address, ...flags),
    /cluster is healthy/,
  )
  const short = ['--count', '100', '--warmup', '0', ...flags]
  assert.match(await slotcast('bench', '--address', address, ...short), / 0 errors/)
  const own = ['--resp', '--address', `127.0.0.1:${resp}`]
  assert.match(await slotcast('bench', ...own, ...short), / 0 errors/)

  assert.match(await ask(resp, ['PING']), /^-ERR TLS is required, as with redis-cli --tls/)
  await assert.rejects(connect({ seeds: [address] }), /this port speaks TLS$/)
  await assert.rejects(slotcast('ctl', 'status', '--address', address), /speaks TLS; add --tls/)
  await assert.rejects(slotcast('ctl', 'status', '--address', address, '--tls'), /with --cacert/)
  for (const port of [resp, http]) {
    const wrong = slotcast('ctl', 'status', '--address', `127.0.0.1:${port}`, ...flags)
    await assert.rejects(wrong, new RegExp(`gRPC is ${grpc}`))
  }
  const answers = ['readyz', 'metrics'].map(path => fetch(`http://127.0.0.1:${http}/${path}`))
  assert.deepEqual(
    (await Promise.all(answers)).map(({ status }) => status),
    [200, 403],
  )

  first.child.kill('SIGTERM')
  await first.ended
  const second = new SlotcastProcess(words)
  started.push(second)
  await second.line(/^ready/)
  assert.deepEqual(readFileSync(paths.ca), tls.ca, 'the certificates are used again')
  const [certificate] = ['n1.yaml'].map(name => readFileSync(join(root, name), 'utf8'))
  assert.match(String(certificate), /tls:/)
})

test('certificates change under load without an error or a new connection', {
  skip: ONLY_FULL,
  timeout: 120_000,
}, async () => {
  const used = await makeCertificates()
  const others = [await makeCertificates(), await makeCertificates()]
  const ca = [used, ...others].map(paths => readFileSync(paths.ca, 'utf8')).join('')
  await LocalCluster.run({ nodes: 1, tls: used }, async cluster => {
    const redis = new Redis({ port: cluster.respPort(1), tls: { ca }, retryStrategy: null })
    const client = await connect({ seeds: [cluster.grpcAddress(1)], tls: { ca } })
    let [isOver, writes] = [false, 0]
    const write = async (add: () => Promise<unknown>): Promise<void> => {
      while (!isOver) {
        await add()
        writes += 1
      }
    }
    const load = Promise.all([
      write(() => redis.xadd('resp', '*', 'n', '1')),
      write(() => client.command('XADD', 'grpc', '*', 'n', '1')),
    ])
    const shown = async (): Promise<string> => {
      const probe = new Redis({ port: cluster.respPort(1), tls: { ca } })
      await probe.ping()
      const { stream } = probe as unknown as { stream: import('node:tls').TLSSocket }
      const print = stream.getPeerX509Certificate()?.toString() ?? ''
      probe.disconnect()
      return print
    }
    for (const other of others) {
      copyFileSync(other.certificate, used.certificate)
      copyFileSync(other.key, used.key)
      const wanted = readFileSync(other.certificate, 'utf8').trim()
      await until(async () => (await shown()).trim() === wanted, 'the new one', 30_000, 200)
      const since = writes
      await until(() => writes > since + 100, 'the load goes on', 30_000)
    }
    isOver = true
    await load
    // This client of Redis would not come back.
    assert.deepEqual([redis.status, client.stats.lost], ['ready', 0])
    assert.equal((await redis.xlen('resp')) + Number(await client.command('XLEN', 'grpc')), writes)
    redis.disconnect()
    await client.close()
  })
})
