import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { flagsFor } from '../../../src/config/memory-plan.ts'

/** Prints the flags of each full collection, until one has followed a background collection. */
const PROGRAM = `
import { constants, PerformanceObserver } from 'node:perf_hooks'
import { makeProcessPort } from '${new URL('../../../src/system/process.ts', import.meta.url)}'
const port = makeProcessPort(2 ** 30)
globalThis.kept = Array.from({ length: 300_000 }, (_, i) => [i])
let seen = 0
new PerformanceObserver(list => {
  for (const { detail } of list.getEntries()) {
    if (detail.kind !== constants.NODE_PERFORMANCE_GC_MAJOR) continue
    console.log(detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED ? 'at once' : 'in steps')
    if (++seen === 2) process.exit()
  }
}).observe({ entryTypes: ['gc'] })
const again = () => port.collectSoon(again)
again()
setInterval(() => {
  globalThis.garbage = Array.from({ length: 100 }, () => new Array(100))
  port.collectYoung()
}, 2)`

test('a collection of young objects does not make a background collection block', () => {
  const args = [...flagsFor(2 ** 30, null), '--input-type=module', '-e', PROGRAM]
  const output = execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })
  assert.equal(output, 'in steps\nin steps\n')
})

const RELEASE = `
import { makeProcessPort } from '${new URL('../../../src/system/process.ts', import.meta.url)}'
const port = makeProcessPort(2 ** 30)
const fill = () => Array.from({ length: 8_000 }, () => Buffer.alloc(16_000, 1)).filter((_, i) => i % 100 === 99)
globalThis.kept = fill()
port.collect()
port.collect()
const { resident } = port.memory()
console.log(port.release() ?? resident - port.memory().resident)`

test('buffers that were freed between others go back to the system, without a warning', () => {
  const args = [...flagsFor(2 ** 30, null), '--input-type=module', '-e', RELEASE]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  assert.equal(stderr, '')
  if (process.report.getReport().header.glibcVersionRuntime)
    assert.ok(Number(stdout) > 90e6, stdout)
})

test('a process that cannot release memory says why', () => {
  const args = ['--no-experimental-sqlite', ...flagsFor(2 ** 30, null), '--input-type=module']
  const output = execFileSync(process.execPath, [...args, '-e', RELEASE], { encoding: 'utf8' })
  assert.match(output, /node:sqlite/)
})
