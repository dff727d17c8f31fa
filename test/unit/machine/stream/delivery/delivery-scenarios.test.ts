// The scenarios of delivery on the state machine, to the millisecond.

import { test } from 'node:test'
import { BASIC_SCENARIOS } from '../../../../support/delivery/basic-scenarios.ts'
import { EDGE_SCENARIOS } from '../../../../support/delivery/edge-scenarios.ts'
import { MachineStage } from '../../../../support/delivery/machine-stage.ts'

for (const scenario of [...BASIC_SCENARIOS, ...EDGE_SCENARIOS])
  test(scenario.name, () => new MachineStage().play(scenario))
