// Ends the process when the reader of its output has gone, also while there is nothing to write.

import { spawn } from 'node:child_process'
import { fstatSync } from 'node:fs'

/**
 * For `slotcast ctl tail orders | head -1` on a quiet stream. Only poll(2) tells of a closed pipe without a write, and
 * Node.js does not offer it. GNU tail polls its output and ends with SIGPIPE, so it does the watching. On systems with
 * another tail, the process ends at its next write.
 */
export function endWhenReaderLeaves(): void {
  if (!fstatSync(process.stdout.fd).isFIFO()) return
  const watcher = spawn('tail', [`--pid=${process.pid}`, '-f', '/dev/null'], {
    stdio: ['ignore', 'inherit', 'ignore'],
  })
  watcher.on('error', () => {})
  watcher.on('exit', (_, signal) => signal === 'SIGPIPE' && process.exit())
  watcher.unref()
  process.once('exit', () => watcher.kill())
}
