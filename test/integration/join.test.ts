// `slotcast join` beside `slotcast dev`, with TLS and a password.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fullTest } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const PASSWORD = 'a password of this test'

async function stop(...processes: SlotcastProcess[]): Promise<(number | null)[]> {
  for (const { child } of processes) child.kill('SIGINT')
  return Promise.all(processes.map(async ({ ended }) => (await ended).code))
}

fullTest(
  'a local cluster grows, loses its founder, and starts again',
  {
    timeout: 240_000,
  },
  async t => {
    const directory = mkdtempSync(join(tmpdir(), 'slotcast-join-'))
    const base = await freePortBase(3)
    const started: SlotcastProcess[] = []
    t.after(async () => {
      await stop(...started)
      rmSync(directory, { recursive: true })
    })
    const run = (args: readonly string[], password = PASSWORD): SlotcastProcess => {
      const environment = { SLOTCAST_NODE_SECURITY_PASSWORD: PASSWORD, SLOTCAST_PASSWORD: password }
      started.push(new SlotcastProcess(args, environment))
      return started.at(-1) as SlotcastProcess
    }
    const at = (node: number): string[] => ['--address', `127.0.0.1:${base + 100 + node}`]
    const ctl = async (verb: string, ...args: string[]): Promise<string> => {
      const { ended, lines } = run([
        'ctl',
        verb,
        ...at(2),
        '--cacert',
        join(directory, 'tls/ca.crt'),
        ...args,
      ])
      assert.equal((await ended).code, 0, lines.join('\n'))
      return lines.join('\n')
    }
    const dev = [
      'dev',
      '--nodes=1',
      '--cluster',
      '--tls',
      `--data-dir=${directory}`,
      `--port-base=${base}`,
    ]
    const first = run(dev)
    await first.line(/^ready/)
    await run(['join', ...at(1)], 'wrong').line(/^slotcast: no token: .*SLOTCAST_PASSWORD/)

    const [one, other] = [run(['join', ...at(1)]), run(['join', ...at(1)])]
    const lines = await Promise.all([one.line(/^joined/), other.line(/^joined/)])
    assert.deepEqual(
      lines.map(line => line.split('  grpc')[0]).sort(),
      [2, 3].map(node => `joined as n${node}  resp 127.0.0.1:${base + node}`),
    )
    await ctl('set', 'auto-balance', 'off')
    await ctl('exec', 'SET', 'key', 'kept')
    assert.match(await ctl('health', '--wait'), /one replica.*set replicas 3/)

    assert.deepEqual(await stop(one), [0])
    // A member needs no token.
    let again = run(['join', ...at(1)], 'wrong')
    assert.equal((await again.line(/^joined/)).replace(' again', ''), lines[0])

    const name = lines[0].split(' ')[2] as string
    await stop(again)
    rmSync(join(directory, name), { recursive: true })
    again = run(['join', '--node', name, ...at(1)])
    await again.line(/readmit/)
    await ctl('readmit', name, ...at(1))
    assert.equal(await again.line(/^joined/), lines[0])

    await ctl('drain', 'n1')
    first.expectExit(0)
    await ctl('remove', 'n1')
    await first.line(/^n1 was removed from the cluster/)
    assert.equal((await first.ended).code, 0)
    assert.deepEqual(await stop(again, other), [0, 0])
    await run(dev).line(/^ready: 2 nodes/)
    assert.match(await ctl('exec', 'GET', 'key'), /kept/)
  },
)
