// Interaction traces: the core must do, message by message, what each trace says.
//
// Our own traces are in scenarios/ and always run. The traces of etcd's raft library are not part of this
// repository. They run if ETCD_TRACES names a checkout of etcd-io/raft at v3.6.0.

import assert from 'node:assert/strict'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { adapter } from './adapter.ts'
import type * as trace from './tool/adapter.d.ts'

/** The result of a file of cases: those in which this core's arithmetic differs. */
type CaseResult = { file: string; cases: number; mismatches: unknown[] }
type Part<K extends 'quorum' | 'confChange'> = NonNullable<trace.RaftTraceAdapter[K]>
/** The tool is plain JavaScript that can be used alone. This is the part that the tests call. */
type Tool = Pick<typeof trace, 'checkTrace' | 'listTraces'> & {
  checkQuorum(path: string, quorum: Part<'quorum'>): Promise<CaseResult[]>
  checkConfChange(path: string, confChange: Part<'confChange'>): Promise<CaseResult[]>
}

const { checkConfChange, checkQuorum, checkTrace, listTraces }: Tool = await import(
  new URL('./tool/index.mjs', import.meta.url).href
)

const here = import.meta.dirname
const scenarios = join(here, 'scenarios')
const { ETCD_TRACES: upstream = '' } = process.env
const skip = upstream === '' ? "set ETCD_TRACES to run the traces of etcd's library" : false

function runTraces(set: string, folder: string): void {
  const files = listTraces(folder)
  // Without any trace the tests would pass.
  assert.ok(files.length > 0, `no traces in ${folder}`)
  for (const file of files) {
    test(`${set} ${basename(file, '.txt')}: the core does what the trace says`, async () => {
      const result = await checkTrace(file, adapter, { messageOrder: 'strict' })
      assert.deepEqual(
        { status: result.status, reason: result.reason },
        { status: 'pass', reason: undefined },
        JSON.stringify([result.mismatches, result.invariantViolations], null, 2),
      )
      assert.equal(result.ran, result.directives)
    })
  }
}

runTraces('scenario', scenarios)
if (skip === false) runTraces('etcd', join(upstream, 'testdata'))
else test("the traces of etcd's library", { skip }, () => {})

test("quorums are those that etcd's cases expect", { skip }, async () => {
  const { quorum } = adapter
  assert.ok(quorum)
  const results = await checkQuorum(join(upstream, 'quorum/testdata'), quorum)
  assert.ok(results.reduce((cases, r) => cases + r.cases, 0) >= 200)
  assert.deepEqual(
    results.flatMap(r => r.mismatches),
    [],
  )
})

test("configuration changes have the results that etcd's cases expect", { skip }, async () => {
  const { confChange } = adapter
  assert.ok(confChange)
  const results = await checkConfChange(join(upstream, 'confchange/testdata'), confChange)
  assert.ok(results.reduce((cases, r) => cases + r.cases, 0) >= 50)
  assert.deepEqual(
    results.flatMap(r => r.mismatches),
    [],
  )
})
