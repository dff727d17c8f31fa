// What a starting node tells its operator about its configuration: in the log, and in the terminal of `slotcast dev`.

import type { Logger } from '../base/log.ts'
import type { RequestAuth } from '../broker/acl/request-auth.ts'
import type { NodeReport } from '../cli/dev/readiness.ts'
import type { NodeConfig } from '../config/config.ts'
import { passwordWarning } from '../config/stored-password.ts'
import { sha256 } from '../system/sha256.ts'

export function warnAtStart(warnings: readonly string[], logger: Logger): void {
  for (const warning of warnings) logger.warn({}, warning)
  if (warnings.length > 0 && process.connected)
    process.send?.({ waitsFor: 'starting', warnings } satisfies NodeReport)
}

/** Call it once the node knows its users. */
export function warnOfPassword({ node }: NodeConfig, access: RequestAuth, logger: Logger): void {
  const { passwordText } = node.security
  const user = access.defaultUser
  if (passwordText === undefined || user === null || !user.isOn) return
  const isStored = (password: string): boolean =>
    user.proofOf(Buffer.from(password), sha256) !== null
  const warning = passwordWarning(passwordText, user.isOpen ? null : isStored)
  if (warning !== null) warnAtStart([warning], logger)
}
