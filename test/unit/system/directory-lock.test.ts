// The lock of a data directory, with the real kernel. test/integration/directory-lock.test.ts has nodes in containers.

import assert from 'node:assert/strict'
import childProcess, { type SpawnSyncReturns, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, type TestContext, test } from 'node:test'
import { Metrics } from '../../../src/base/metrics.ts'
import { type DirectoryLock, lockDataDir } from '../../../src/storage/data-dir.ts'
import { NodeDisk } from '../../../src/storage/node-disk.ts'
import { Storage } from '../../../src/storage/storage.ts'
import { readingProcesses, systemProcesses } from '../../../src/system/ports.ts'
import { LogLines } from '../../support/logger.ts'
import { Rig } from '../storage/rig.ts'

const root = mkdtempSync(join(tmpdir(), 'slotcast-lock-'))
after(() => rmSync(root, { recursive: true }))
const LOCKED = { code: 'LOCKED' }

function lock(directory: string): DirectoryLock {
  return lockDataDir(new NodeDisk(), directory, systemProcesses)
}

/** Takes the lock at a line of input. It calls itself process 1, like a node in a container. */
const RIVAL = `
const source = ${JSON.stringify(new URL('../../../src/', import.meta.url).href)}
const { lockDataDir } = await import(source + 'storage/data-dir.ts')
const { NodeDisk } = await import(source + 'storage/node-disk.ts')
const { systemProcesses } = await import(source + 'system/ports.ts')
console.log('ready')
process.stdin.on('data', () => {
  try {
    lockDataDir(new NodeDisk(), process.argv[1], { ...systemProcesses, pid: 1 })
    console.log('won')
  } catch (error) {
    console.log(error.code)
  }
})`

test('of processes that start at once one wins, also while it is paused and after it was killed', async t => {
  const directory = join(root, 'race')
  let rivals = [1, 2, 3, 4].map(() => {
    const child = spawn(process.execPath, ['--input-type=module', '-e', RIVAL, directory])
    t.after(() => child.kill('SIGKILL'))
    return { child, lines: createInterface(child.stdout)[Symbol.asyncIterator]() }
  })
  const answers = (): Promise<string[]> =>
    Promise.all(rivals.map(async ({ lines }) => String((await lines.next()).value)))
  const race = (): Promise<string[]> => {
    for (const { child } of rivals) child.stdin.write('go\n')
    return answers()
  }
  await answers()
  const first = await race()
  assert.deepEqual(first.toSorted(), ['LOCKED', 'LOCKED', 'LOCKED', 'won'])
  const owner = rivals[first.indexOf('won')]?.child
  assert.ok(owner !== undefined)
  rivals = rivals.filter(({ child }) => child !== owner)
  owner.kill('SIGSTOP')
  assert.deepEqual(await race(), ['LOCKED', 'LOCKED', 'LOCKED'])
  owner.kill('SIGKILL')
  await once(owner, 'exit')
  assert.deepEqual((await race()).toSorted(), ['LOCKED', 'LOCKED', 'won'])
})

test('the lock holds at a long path, under another name and without node.pid, but not for a copy', () => {
  const directory = join(root, 'a b'.repeat(80), 'c'.repeat(240), 'd'.repeat(240))
  const held = lock(directory)
  assert.deepEqual([held.failure, readdirSync(directory)], [null, ['node.pid']])
  cpSync(directory, join(root, 'copy'), { recursive: true })
  lock(join(root, 'copy')).release()
  symlinkSync(directory, join(root, 'link'))
  rmSync(join(directory, 'node.pid'))
  assert.throws(() => lock(join(root, 'link')), LOCKED)
  held.release()
  lock(directory).release()
})

test('tools that read keep a node out, but not each other', () => {
  const directory = join(root, 'read')
  mkdirSync(directory)
  const readers = [1, 2].map(() => readingProcesses.lock(directory))
  assert.ok(!readers.includes(null))
  assert.throws(() => lock(directory), LOCKED)
  for (const reader of readers) reader?.release()
  lock(directory).release()
})

test('the id of another program in node.pid stops no start, even if it logs into the directory', t => {
  const directory = join(root, 'stale')
  mkdirSync(directory)
  const log = openSync(join(directory, 'log'), 'w')
  const other = spawn('sleep', ['60'], { stdio: ['ignore', log, log] })
  t.after(() => other.kill())
  writeFileSync(join(directory, 'node.pid'), `${other.pid}\n`)
  assert.doesNotThrow(() => lock(directory).release())
})

/** Opens a storage while the program `flock` ends with `outcome`. @returns the log */
function openWith(t: TestContext, outcome: Partial<SpawnSyncReturns<string>>): LogLines {
  const ended = { status: null, signal: null, stderr: '', ...outcome }
  const { mock } = t.mock.method(childProcess, 'spawnSync', () => ended)
  syncBuiltinESMExports()
  try {
    const log = new LogLines()
    const directory = join(root, 'unlocked')
    const options = { ...new Rig().options, directory, processes: systemProcesses }
    Storage.open(new NodeDisk(), options, log, new Metrics()).close()
    return log
  } finally {
    mock.restore()
    syncBuiltinESMExports()
  }
}

test('a system without locks gets a warning, and one that is short of processes no start', {
  skip: process.platform === 'darwin' && 'macOS needs no program',
}, t => {
  const failure = (code: string): Error => Object.assign(new Error(code), { code })
  const logged = (outcome: Partial<SpawnSyncReturns<string>>): string =>
    JSON.stringify(openWith(t, outcome).lines)
  assert.doesNotMatch(logged({ status: 0 }), /not locked/)
  assert.match(logged({ error: failure('ENOENT') }), /program flock .* ENOENT/)
  assert.match(logged({ status: 1, stderr: 'flock: No locks available\n' }), /No locks available/)
  assert.throws(() => logged({ error: failure('EAGAIN') }), /cannot lock .*: EAGAIN/)
  assert.throws(() => logged({ signal: 'SIGKILL' }), /flock ended with SIGKILL/)
})
