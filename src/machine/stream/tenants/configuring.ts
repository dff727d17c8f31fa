// Turns the tenants of a queue on, and changes their limits.

import { OWN_KEYS_LEVEL } from '../../../base/level.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { fail } from '../../replies/reply.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { StreamDelivery } from '../delivery/stream-delivery.ts'
import type { Group } from '../groups/group.ts'
import { queueStateOf } from '../jobs/queue-state.ts'
import type { Stream } from '../stream.ts'
import { changed, type TenantSettings } from './limits.ts'
import { CONFIGURED_MAX, NAMED_BYTES, QueueTenants } from './queue-tenants.ts'
import { Turns } from './turns.ts'

const tooManyConfigured = fail(
  `ERR at most ${CONFIGURED_MAX} tenants of a queue can have settings of their own. Reset those of another one first`,
)

export function tenantsOf(stream: Stream): QueueTenants {
  const queue = queueStateOf(stream)
  queue.tenants ??= new QueueTenants()
  return queue.tenants
}

/** The tenants of a queue that has had a job of one; null: it has had none. */
export function activeTenantsOf({ queue }: Stream): QueueTenants | null {
  return queue?.tenants?.isOn === true ? queue.tenants : null
}

/** Lets the groups of a queue take turns. */
export function turnOn(stream: Stream): QueueTenants {
  const tenants = tenantsOf(stream)
  if (tenants.isOn) return tenants
  tenants.isOn = true
  // The reads of a plain stream would not ask for refills.
  stream.delivery ??= new StreamDelivery()
  for (const [name] of stream.groups.managed) beginTurns(stream, stream.groups.get(name) as Group)
  return tenants
}

/** Lets a group with ORDERBY take turns if its queue has tenants. The jobs that it has so far belong to none. */
export function beginTurns(stream: Stream, { management, pending }: Group): void {
  const [tenants, lanes] = [activeTenantsOf(stream), management?.lanes]
  if (tenants === null || !lanes || lanes.turns !== null) return
  const turns = new Turns()
  turns.add('', tenants.limitsOf(''))
  lanes.takeTurns(turns, pending)
  turns.fileAll()
}

/** Tells the groups the limits of one tenant, or with null those of all. */
export function applyLimits(stream: Stream, only: string | null): void {
  const tenants = tenantsOf(stream)
  for (const [name] of stream.groups.managed) {
    const turns = stream.groups.get(name)?.turns
    for (const tenant of only === null ? (turns?.tenants() ?? []) : [turns?.named(only)])
      if (tenant !== undefined) turns?.setLimits(tenant, tenants.limitsOf(tenant.name))
  }
}

/** Lets the pause of all tenants outlast their own. Reads call it too, for a pause that an earlier level has set. */
export function extendPause({ stream, at }: DeliveryStep, tenants: QueueTenants): void {
  const pausesAll = (tenants.defaults.pausedUntil ?? 0) > 0
  if (at.level < OWN_KEYS_LEVEL || tenants.pausesAll === pausesAll) return
  tenants.pausesAll = pausesAll
  applyLimits(stream, null)
}

function limitsChanged(step: DeliveryStep, tenant: string | null): void {
  const { state, key, stream, at } = step
  extendPause(step, tenantsOf(stream))
  applyLimits(stream, tenant)
  state.alarms.advance(key, at.now)
  state.wake(key)
  state.noteChange(key)
}

/** Changes the limits of the tenants that have none of their own. */
export function configureDefaults(step: DeliveryStep, settings: TenantSettings): void {
  const tenants = tenantsOf(step.stream)
  // A tenant that was exempt from an earlier pause of all is not exempt from the next one.
  if (step.at.level >= OWN_KEYS_LEVEL) dropEndedPauses(step, tenants)
  tenants.defaults = changed(tenants.defaults, settings, step.at.now)
  limitsChanged(step, null)
}

/** @returns an error if nothing has changed */
export function configureTenant(
  step: DeliveryStep,
  name: string,
  settings: TenantSettings,
): ErrorReply | null {
  const { now } = step.at
  const tenants = tenantsOf(step.stream)
  const own = changed(tenants.own.get(name) ?? {}, settings, now)
  if (!tenants.own.has(name) && Object.keys(own).length > 0) {
    if (tenants.own.size >= CONFIGURED_MAX) dropEndedPauses(step, tenants)
    if (tenants.own.size >= CONFIGURED_MAX) return tooManyConfigured
    // An operator must be able to pause a tenant that has filled the node.
    step.state.shared.growth.take(NAMED_BYTES)
  }
  tenants.setOwn(name, own, now)
  // These limits must also hold in a partition that has no job of another tenant.
  if (name === '' && Object.keys(own).length > 0) turnOn(step.stream)
  limitsChanged(step, name)
  return null
}

function dropEndedPauses({ stream, at }: DeliveryStep, tenants: QueueTenants): void {
  for (const [name, own] of tenants.own)
    if (own.pausedUntil !== undefined) tenants.setOwn(name, own, at.now)
  if (tenants.own.size < CONFIGURED_MAX) applyLimits(stream, null)
}
