// The tests of test/unit/replica, in one process.

import { runFolder } from './folder.ts'

runFolder('test/unit/replica')
