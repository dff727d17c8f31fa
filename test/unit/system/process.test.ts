import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { flagsFor } from '../../../src/config/memory-plan.ts'

/** Prints the flags of each full collection, until `count` have ended. `work` runs every 2 ms. */
const collections = (objects: number, count: number, start: string, work: string) => `
import { constants, PerformanceObserver } from 'node:perf_hooks'
import { makeProcessPort } from '${new URL('../../../src/system/process.ts', import.meta.url)}'
const port = makeProcessPort(2 ** 30)
globalThis.kept = Array.from({ length: ${objects} }, (_, i) => [i])
let seen = 0
new PerformanceObserver(list => {
  for (const { detail } of list.getEntries()) {
    if (detail.kind !== constants.NODE_PERFORMANCE_GC_MAJOR) continue
    console.log(detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED ? 'at once' : 'in steps')
    if (++seen === ${count}) process.exit()
  }
}).observe({ entryTypes: ['gc'] })
${start}
setInterval(() => {
  ${work}
  port.collectYoung()
}, 2)`

function run(program: string): string {
  const args = [...flagsFor(2 ** 30, null), '--input-type=module', '-e', program]
  return execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })
}

test('a collection of young objects does not make a background collection block', () => {
  const start = 'const again = () => port.collectSoon(again); again()'
  const work = 'globalThis.garbage = Array.from({ length: 100 }, () => new Array(100))'
  assert.equal(run(collections(300_000, 2, start, work)), 'in steps\n'.repeat(2))
})

test('nor one that V8 has begun by itself just before, in a large heap', () => {
  // Large arrays that outlive a few turns make V8 begin within this immediate.
  const work =
    'setImmediate(() => Array.from({ length: 40 }, (_, i) => (kept[i] = new Array(100_000))))'
  assert.equal(run(collections(1_500_000, 6, 'port.allowGrowth(20)', work)), 'in steps\n'.repeat(6))
})

test('young buffers are freed in a large heap, also behind other immediates', () => {
  const program = `
    import { setImmediate as nextTurn } from 'node:timers/promises'
    import { makeProcessPort } from '${new URL('../../../src/system/process.ts', import.meta.url)}'
    const port = makeProcessPort(2 ** 30)
    globalThis.kept = Array.from({ length: 1_500_000 }, (_, i) => [i])
    port.collect()
    for (let i = 0; i < 100; i += 1) Buffer.allocUnsafeSlow(100_000)
    const { buffers } = port.memory()
    for (let i = 0; i < 2; i += 1) {
      setImmediate(() => {})
      port.collectYoung()
      // The collector gives way in the first turn, and collects in the second.
      await nextTurn()
      await nextTurn()
    }
    console.log(buffers - port.memory().buffers)`
  assert.ok(Number(run(program)) > 9e6)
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
