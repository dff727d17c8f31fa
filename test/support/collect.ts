// Collects the garbage of this process, for tests that measure memory.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
const gc = runInNewContext('gc') as () => void

/** V8 frees the memory of buffers in the background after a collection. The next one begins when that is done. */
export function collect(): void {
  gc()
  gc()
}
