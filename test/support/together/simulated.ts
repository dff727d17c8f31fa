// The tests of test/fuzz and test/sim, in one process.

import { beforeEach } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { runFolder } from './folder.ts'

// Most of them never yield, and the reporter takes a long silence for a hang.
beforeEach(() => nextTurn())

runFolder('test/fuzz', '!(released-logs)')
runFolder('test/sim')
