// The client in Go where the contracts do not lead it: its form, its generated files and its own tests.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { LocalCluster } from '../../chaos/cluster.ts'
import { GO_CLIENT, go, goModule, runIn } from './languages/go.ts'
import { directory } from './languages/language.ts'

const PROGRAMS = join(import.meta.dirname, 'go')
const TESTS_MS_MAX = 240_000
const skip = go.missing()

test('the client in Go and its programs are formatted and vetted', { skip }, () => {
  assert.equal(runIn(GO_CLIENT, ['gofmt', '-l', '.', directory('go'), PROGRAMS]), '')
  for (const module of [GO_CLIENT, directory('go'), goModule(join(PROGRAMS, 'jobs/main.go'))])
    runIn(module, ['go', 'vet', './...'])
})

test('the generated files of the client in Go are what `go generate` makes', { skip }, t => {
  const fresh = mkdtempSync(join(tmpdir(), 'slotcast-go-generated-'))
  t.after(() => rmSync(fresh, { recursive: true }))
  runIn(GO_CLIENT, ['./generate.sh', fresh])
  for (const path of ['pb', 'commands/table.go'])
    runIn(GO_CLIENT, ['diff', '-r', join('internal', path), join(fresh, path)])
})

test('the client in Go passes its own tests', { skip }, async () => {
  await LocalCluster.run({}, async cluster => {
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
    const env = { ...process.env, SLOTCAST_TEST_TARGET: addresses }
    // The tests mostly wait, so more of them can run at once than there are cores.
    const args = ['test', '-count=1', '-parallel=8', './...']
    await promisify(execFile)('go', args, { cwd: GO_CLIENT, env, timeout: TESTS_MS_MAX }).catch(
      error => assert.fail(`${error.stdout}${error.message}`),
    )
  })
})
