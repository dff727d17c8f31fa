// `npm start` as it is typed: whoever ends npm ends the cluster, however it is done, and a shell that goes does not.

import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { variants } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { ask, isAlive } from './slotcast-process.ts'

const CHECKOUT = join(import.meta.dirname, '../..')
const root = mkdtempSync(join(tmpdir(), 'slotcast-npm-'))
const patience = { timeout: 180_000 }
const pids: number[] = []
after(async () => {
  for (const pid of pids.filter(isAlive)) process.kill(pid, 'SIGTERM')
  // support/node-exits.ts cannot see output that goes to a file.
  for (let run = 1; run <= runs; run += 1)
    assert.doesNotMatch(readFileSync(join(root, `${run}.log`), 'utf8'), /^n1 ended/m)
  await eventually(() => !pids.some(isAlive))
  rmSync(root, { recursive: true, force: true })
})

type Running = {
  /** What was started: npm, or the shell around it. */
  readonly child: ChildProcess
  readonly supervisor: number
  readonly node: number
  readonly port: number
}

let runs = 0
/** Runs `command` in a shell, with the options of a small cluster in $OPTIONS, until that is ready. */
async function run(command: string): Promise<Running> {
  runs += 1
  const dataDir = join(root, `${runs}`)
  const base = await freePortBase(1)
  const output = openSync(join(root, `${runs}.log`), 'w')
  const child = spawn('sh', ['-c', command], {
    cwd: CHECKOUT,
    env: { ...process.env, OPTIONS: `--nodes 1 --data-dir ${dataDir} --port-base ${base}` },
    stdio: ['ignore', output, output],
  })
  const said = (): string => readFileSync(join(root, `${runs}.log`), 'utf8')
  await eventually(() => /^ready/m.test(said()))
  const pidIn = (file: string): number => Number(readFileSync(join(dataDir, file), 'utf8'))
  const running = {
    child,
    supervisor: pidIn('dev.pid'),
    node: pidIn('n1/node.pid'),
    port: base + 1,
  }
  pids.push(running.supervisor, running.node)
  return running
}

async function isGone({ supervisor, node, port }: Running): Promise<boolean> {
  if (isAlive(supervisor) || isAlive(node)) return false
  return new Promise(resolve => {
    const socket = connect(port, '127.0.0.1')
    socket.once('connect', () => resolve(false)).once('error', () => resolve(true))
    socket.once('connect', () => socket.destroy())
  })
}

for (const signal of variants(['SIGINT', 'SIGKILL', 'SIGTERM', 'SIGHUP'])) {
  test(`${signal} to npm leaves no process and no port`, patience, async () => {
    const running = await run('exec npm start -- $OPTIONS')
    running.child.kill(signal)
    await eventually(() => isGone(running))
  })
}

for (const command of variants([
  'nohup npm start -- $OPTIONS &',
  // Here npm ends, too, as it was told to.
  "npm exec -c 'nohup bin/slotcast dev $OPTIONS & exit 0'",
])) {
  test(`goes on in the background: ${command}`, patience, async () => {
    const running = await run(command)
    await eventually(() => running.child.exitCode === 0)
    // Longer than it takes to notice.
    await new Promise(resolve => setTimeout(resolve, 1500))
    assert.match(await ask(running.port, ['PING']), /PONG/)
    process.kill(running.supervisor, 'SIGTERM')
    await eventually(() => isGone(running))
  })
}
