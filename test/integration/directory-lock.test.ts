// One data directory and several processes: in containers, where each is process 1, and of release 0.2.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_2 } from '../support/earlier-build.ts'
import { fullTest } from '../support/full.ts'
import { freePorts } from '../support/ports.ts'
import { PROGRAM } from '../support/program.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const UNSHARE = ['--pid', '--net', '--fork', '--mount-proc', '--kill-child']
const CONTAINER = ['unshare', ...UNSHARE]
const hasContainers = spawnSync('unshare', [...UNSHARE, 'setpriv', '--version']).status === 0
const inContainers = { skip: !hasContainers && 'unshare or setpriv cannot run', timeout: 120_000 }
const release = earlierBuild(RELEASE_0_2)

const root = mkdtempSync(join(tmpdir(), 'slotcast-lock-'))
const started: SlotcastProcess[] = []
after(async () => {
  await Promise.all(started.map(kill))
  rmSync(root, { recursive: true, force: true })
})

async function kill({ child, ended }: SlotcastProcess): Promise<void> {
  child.kill('SIGKILL')
  await ended
}

function run(args: readonly string[], wrapper: readonly string[]): SlotcastProcess {
  started.push(new SlotcastProcess(args, {}, 0, { wrapper }))
  return started.at(-1) as SlotcastProcess
}

/** A standalone node with ports of its own. */
async function node(
  directory: string,
  place: { readonly wrapper?: readonly string[]; readonly main?: string },
): Promise<SlotcastProcess> {
  const ports = await freePorts(4)
  const listens = ['RESP', 'GRPC', 'PEER', 'ADMIN'].map((name, i) => [
    `SLOTCAST_NODE_${name}_LISTEN`,
    `127.0.0.1:${ports[i]}`,
  ])
  const environment = {
    ...Object.fromEntries(listens),
    SLOTCAST_NODE_ID: 'n1',
    SLOTCAST_NODE_DATA_DIR: directory,
  }
  started.push(new SlotcastProcess(['node'], environment, 0, place))
  return started.at(-1) as SlotcastProcess
}

const SERVES = /doors open/

async function assertRefused(process: SlotcastProcess, owner: string): Promise<void> {
  process.expectExit(1)
  const line = await process.line(/^slotcast: |doors open|^\(ended/)
  assert.match(line, new RegExp(`is in use by ${owner}`))
  assert.equal((await process.ended).code, 1)
}

test('a node in a container keeps out the nodes and tools of others', inContainers, async () => {
  const directory = join(root, 'shared')
  const owner = await node(directory, { wrapper: CONTAINER })
  await owner.line(SERVES)
  const others = [
    await node(directory, { wrapper: CONTAINER }),
    run(['verify', '--data-dir', directory], CONTAINER),
    run(['recover', 'apply', directory, '--out', join(root, 'out')], CONTAINER),
  ]
  for (const other of others) await assertRefused(other, 'another process')
  assert.match(readFileSync(join(directory, 'identity'), 'latin1'), /^boot 1$/m)
  await kill(owner)
  assert.equal(readFileSync(join(directory, 'node.pid'), 'latin1'), '1\n')
  // Process 1 is a shell now. Without capabilities the node may not see which files that has open.
  const shell = ['sh', '-c', 'setpriv --bounding-set -all "$@"; exit', 'sh']
  await (await node(directory, { wrapper: [...CONTAINER, ...shell] })).line(SERVES)
})

fullTest(
  'a node of release 0.2 and one of this build keep each other out',
  {
    skip: release === null && NO_EARLIER_BUILD,
    timeout: 120_000,
  },
  async () => {
    const earlier = programIn(release ?? '')
    const directory = join(root, 'builds')
    for (const [first, second] of [
      [earlier, PROGRAM],
      [PROGRAM, earlier],
    ] as const) {
      const owner = await node(directory, { main: first })
      await owner.line(SERVES)
      await assertRefused(await node(directory, { main: second }), `process ${owner.child.pid} `)
      await kill(owner)
    }
  },
)
