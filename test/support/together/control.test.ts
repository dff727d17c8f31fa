// The tests of test/unit/control, in one process.

import { runFolder } from './folder.ts'

runFolder('test/unit/control')
