// The name of a tenant, as latin1 text, and the location of its backlog.

import { isUtf8 } from 'node:buffer'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import type { BacklogLocation } from '../jobs/job-record.ts'

export const TENANT_BYTES_MAX = 64
const LOCATION_PREFIX = 'tenant:'
const NOT_ASCII = /[\x80-\xff]/

const badTenant = fail(
  `ERR the name of a tenant is text in UTF-8 of at most ${TENANT_BYTES_MAX} bytes`,
)

/** The empty name is that of the jobs without a tenant. */
export function tenantFault(name: string): ErrorReply | null {
  const isText = !NOT_ASCII.test(name) || isUtf8(Buffer.from(name, 'latin1'))
  return name.length <= TENANT_BYTES_MAX && isText ? null : badTenant
}

export function backlogLocationOf(tenant: string): BacklogLocation {
  return `${LOCATION_PREFIX}${tenant}`
}

/** @returns null: the location is no backlog */
export function tenantAt(location: string): string | null {
  return location.startsWith(LOCATION_PREFIX) ? location.slice(LOCATION_PREFIX.length) : null
}
