// What a starting node tells its operator, in the log and in the terminal of `slotcast dev`: warnings about its
// configuration, and what it waits for.

import type { Logger } from '../base/log.ts'
import type { RequestAuth } from '../broker/acl/request-auth.ts'
import type { NodeReport } from '../cli/dev/readiness.ts'
import type { NodeConfig } from '../config/config.ts'
import { passwordWarning } from '../config/stored-password.ts'
import type { SystemLog } from '../system/log.ts'
import { sha256 } from '../system/sha256.ts'
import type { Node } from './node.ts'

/** How often a starting node checks whether it is ready. */
const REPORT_MS = 50
/** Time before the log says what a start waits for, and between two such lines. */
const WAIT_LOG_MS = 5_000

export function warnAtStart(warnings: readonly string[], logger: Logger): void {
  for (const warning of warnings) logger.warn({}, warning)
  if (warnings.length > 0 && process.connected)
    process.send?.({ waitsFor: 'starting', warnings } satisfies NodeReport)
}

/** Reports what the start waits for, to the supervisor at each change and to the log after a while. */
export function reportUntilReady(
  node: Node,
  config: NodeConfig,
  { logger }: SystemLog,
  ready: () => void,
): void {
  let sent: string | null | undefined
  let logged: string | null = null
  let loggedAt = performance.now()
  const timer = setInterval(() => {
    const waitsFor = node.awaited()
    if (waitsFor === null) warnOfPassword(config, node.broker.access, logger)
    if (waitsFor !== sent && process.connected) process.send?.({ waitsFor } satisfies NodeReport)
    sent = waitsFor
    if (waitsFor !== logged && performance.now() - loggedAt > WAIT_LOG_MS) {
      logger.info(waitsFor === null ? {} : { waitsFor }, waitsFor === null ? 'ready' : 'not ready')
      logged = waitsFor
      loggedAt = performance.now()
    }
    if (waitsFor !== null) return
    clearInterval(timer)
    ready()
  }, REPORT_MS)
  timer.unref()
}

/** Warns if the configured password is not the stored one. The node must know its users. */
function warnOfPassword({ node }: NodeConfig, access: RequestAuth, logger: Logger): void {
  const { passwordText } = node.security
  const user = access.defaultUser
  if (passwordText === undefined || user === null || !user.isOn) return
  const isStored = (password: string): boolean =>
    user.proofOf(Buffer.from(password), sha256) !== null
  const warning = passwordWarning(passwordText, user.isOpen ? null : isStored)
  if (warning !== null) warnAtStart([warning], logger)
}
