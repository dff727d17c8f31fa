// What a node takes of its machine's memory.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { dataBytesOf, flagsFor } from '../../../src/config/memory-plan.ts'

const MiB = 1024 * 1024
const GiB = 1024 * MiB

/** Old space of V8, in MiB. */
function heapOf(memory: number, dataBytes: number | null): number {
  return Number(flagsFor(memory, dataBytes).at(-1)?.split('=')[1])
}

test('data fits the heap, and the heap the memory', () => {
  for (const memory of [512 * MiB, GiB, 8 * GiB, 256 * GiB]) {
    const heap = heapOf(memory, null) * MiB
    const data = dataBytesOf(memory, heap)
    assert.ok(heap < memory * 0.85)
    assert.ok(data <= heap * 0.75 && data > memory * 0.3, `${data} of ${memory}`)
  }
})

test('a small heap limits the data', () => {
  assert.equal(dataBytesOf(64 * GiB, 300 * MiB), 225 * MiB)
})

test('the heap grows with the configured limit for data', () => {
  assert.ok(heapOf(8 * GiB, 12 * GiB) >= 16 * 1024)
  assert.equal(heapOf(8 * GiB, 0), heapOf(8 * GiB, null))
})

test('another version of V8 gets only flags that Node.js documents', () => {
  const program = `
    Object.defineProperty(process.versions, 'v8', { value: '99.1.0' })
    const { flagsFor } = await import('${new URL('../../../src/config/memory-plan.ts', import.meta.url)}')
    console.log(flagsFor(2 ** 30, null).filter(flag => !process.allowedNodeEnvironmentFlags.has(flag)))`
  assert.equal(
    execFileSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' }),
    '[]\n',
  )
})

test('a small node leaves room for the process beside its data', () => {
  const limits = [256, 384].map(mib => dataBytesOf(mib * MiB, 256 * MiB) / MiB)
  assert.deepEqual(limits, [112, 160])
})
