// The program that tests start.

import { join } from 'node:path'
import './node-exits.ts'

/** Compiled, as users run it. From its sources a node would need twice the CPU time to start. */
export const PROGRAM = join(import.meta.dirname, '../../bin/start.mjs')
