// The tests of test/fuzz and test/sim, in one process.

import { runFolder } from './folder.ts'

runFolder('test/fuzz', '!(released-logs)')
runFolder('test/sim')
