// What a node needs of the outside world. A process passes the real things, and the simulator fakes.

import type { Clock } from '../base/clock.ts'
import type { Faults } from '../base/faults.ts'
import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { ProcessPort } from '../base/process.ts'
import type { Random } from '../base/random.ts'
import type { Tracer } from '../base/tracing.ts'
import type { LogLevel } from '../config/config.ts'
import type { PeerRuns } from '../control/peer-runs.ts'
import type { Network, NetworkListener } from '../replica/ports.ts'
import type { Processes } from '../storage/data-dir.ts'
import type { Disk } from '../storage/disk.ts'

export type NodePorts = {
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
  readonly logger: Logger
  readonly metrics: Metrics
  readonly network: (listener: NetworkListener, identity: PeerRuns) => Network
  /** For the lock of the data directory. */
  readonly processes: Processes
  readonly process: ProcessPort
  /** Takes errors thrown by the work for one client. Absent: they are logged and counted. */
  readonly faults?: Faults
  /** Absent or null: no command is traced. */
  readonly tracer?: Tracer | null
  readonly setLogLevel?: (level: LogLevel) => void
  /** Stops the node in order, as a signal would. Absent: clients cannot stop it. */
  readonly shutdown?: () => void
  /** Ends the process in order, because the cluster has no place for it. May be called again. Absent: `exit`. */
  readonly dismissed?: (code: number, reason: string) => void
  /** Ends the process. Does not return in production. */
  readonly exit: (code: number, reason: string) => void
}
