// Access for fake brokers: anybody may do everything.

import { Account } from '../../src/broker/acl/account.ts'
import { NO_PASSWORD } from '../../src/broker/acl/user.ts'
import type { AccessPort } from '../../src/server/broker-port.ts'

const ANYBODY = new Account(NO_PASSWORD)

export const openAccess: AccessPort = {
  isLoading: false,
  identify: () => ANYBODY,
  exceeds: () => null,
  refusal: () => null,
  allows: () => true,
  allowsSomeKey: () => true,
  isConfined: () => false,
}
