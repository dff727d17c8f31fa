// go-redis: ClusterClient, which the module proxy has.

import { ONLY_FULL } from '../../support/full.ts'
import { missingGo } from '../../support/go.ts'
import { binaryPath, programPath, run } from './client.ts'
import { livesThrough } from './scenario.ts'

const MODULE = programPath('go-redis')
const BINARY = binaryPath('go-redis')

livesThrough(
  {
    name: 'go-redis',
    missing: () => ONLY_FULL || missingGo(MODULE),
    build: () => run(MODULE, 'go', 'build', '-o', BINARY, '.'),
    command: [BINARY],
  },
  'killed for good',
)
