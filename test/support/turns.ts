// Lets a file report between its tests. Simulated tests never yield, and the reporter takes a long silence for a hang.

import { beforeEach } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'

beforeEach(() => nextTurn())
