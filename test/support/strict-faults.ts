// A fault handler for tests. It rethrows errors that a node would survive, so a bug fails the test.

import { Faults } from '../../src/base/faults.ts'
import { Metrics } from '../../src/base/metrics.ts'
import { FakeClock } from './clock.ts'
import { quiet } from './logger.ts'

class StrictFaults extends Faults {
  override survive(error: unknown): void {
    throw error
  }
}

export const strictFaults = new StrictFaults({
  clock: new FakeClock(),
  logger: quiet,
  metrics: new Metrics(),
})
