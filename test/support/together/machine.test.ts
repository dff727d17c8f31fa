// The tests of test/unit/machine, in one process.

import { runFolder } from './folder.ts'

runFolder('test/unit/machine')
