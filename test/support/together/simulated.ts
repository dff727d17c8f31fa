// The tests of test/sim that models.ts leaves, in one process.

import { runFolder } from './folder.ts'

runFolder('test/sim', '**/!(queue-model|month)')
