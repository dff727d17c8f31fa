// Fails a test when the container of a node has ended by itself, also if the engine has started it again.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'

const FORMAT = '{{.Name}} running={{.State.Running}} restarts={{.RestartCount}}'

/** For containers that should be running. `docker start` resets the count of restarts, so call it before that too. */
export function assertNoExit(ids: readonly string[]): void {
  const states = execFileSync('docker', ['inspect', '--format', FORMAT, ...ids], {
    encoding: 'utf8',
  })
  for (const state of states.trim().split('\n'))
    assert.ok(state.endsWith(' running=true restarts=0'), `a node exited unexpectedly: ${state}`)
}
