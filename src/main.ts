// Runs the command line of `slotcast`. An operational error ends with one line on standard error and exit code 1.

import { enableCompileCache } from 'node:module'
import { EXIT_REFUSED, OperationalError, Refused } from './base/errors.ts'
import { makeProgram } from './program.ts'

async function main(): Promise<void> {
  // For starts without bin/start.mjs: Node.js keeps what it compiled.
  enableCompileCache()
  const program = makeProgram()
  try {
    await program.parseAsync()
  } catch (error) {
    if (!(error instanceof OperationalError || error instanceof Refused)) throw error
    process.stderr.write(`slotcast: ${error.message}\n`)
    process.exitCode = error instanceof Refused ? EXIT_REFUSED : 1
    // The channel to a supervisor would keep a node alive that was refused its start.
    process.channel?.unref()
  }
}

await main()
