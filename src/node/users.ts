// The users of the meta shard, as the broker reads and changes them.

import type { Clock } from '../base/clock.ts'
import type { Random } from '../base/random.ts'
import type { UserStore } from '../broker/ports.ts'
import { UserChanges } from '../control/user-changes.ts'
import type { NodeReplicas } from './replicas.ts'

export function userStoreOf(
  ports: { readonly clock: Clock; readonly random: Random },
  replicas: NodeReplicas,
): UserStore {
  const { meta } = replicas
  const changes = new UserChanges({
    ...ports,
    users: () => meta.users,
    sendToLeader: command => replicas.tellMetaLeader(command),
  })
  meta.observer = changes
  return {
    table: () => meta.users,
    isKnown: () => replicas.knowsUsers,
    takeLate: () => changes.takeLate(),
    change: (base, edits, done) => changes.change(base, edits, done),
    settle: () => changes.settle(),
  }
}
