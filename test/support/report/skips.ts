// Which skips pass. All do, unless ALLOWED_SKIPS names a file with one reason a line, as it does in CI.

import { readFileSync } from 'node:fs'

const { ALLOWED_SKIPS: path, SLOTCAST_TEST_FULL: isFull } = process.env
const allowed = path ? readFileSync(path, 'utf8').split('\n') : null

export function isAllowedSkip(reason: string): boolean {
  if (allowed === null) return true
  return reason.includes('SLOTCAST_TEST_FULL') ? !isFull : allowed.includes(reason)
}
