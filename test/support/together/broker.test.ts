// The tests of test/unit/broker, in one process.

import { runFolder } from './folder.ts'

runFolder('test/unit/broker')
