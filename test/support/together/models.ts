// The tests of test/fuzz and the longest of test/sim, in one process. CI starts it while CPU time is left for it, since
// the busiest stages would starve a long test until its timeout.

import { runFolder } from './folder.ts'

runFolder('test/sim', '{queue-model,month}')
runFolder('test/fuzz', '!(released-logs)')
