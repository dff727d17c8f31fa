// The comparisons of the state machine with Redis, in one process.

import { runFolder } from './folder.ts'

runFolder('test/compat/conformance', 'oracle*')
