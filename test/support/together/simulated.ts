// The tests of test/sim, in one process.

import { runFolder } from './folder.ts'

runFolder('test/sim')
