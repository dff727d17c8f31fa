// The tests of test/fuzz, in one process.

import { runFolder } from './folder.ts'

runFolder('test/fuzz', '!(released-logs)')
