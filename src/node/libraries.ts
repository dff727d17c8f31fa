// The libraries of the meta shard, as the broker reads and changes them.

import type { Clock } from '../base/clock.ts'
import type { Random } from '../base/random.ts'
import type { LibraryStore } from '../broker/ports.ts'
import { LibraryChanges } from '../control/library-changes.ts'
import type { NodeReplicas } from './replicas.ts'

export function libraryStoreOf(
  ports: { readonly clock: Clock; readonly random: Random },
  replicas: NodeReplicas,
): LibraryStore {
  const { meta } = replicas
  const changes = new LibraryChanges({
    ...ports,
    sendToLeader: command => replicas.sendToMetaLeader(command),
  })
  meta.librariesObserver = changes
  return {
    table: () => meta.libraries,
    catchUp: done => replicas.catchUpWithMeta(done),
    change: (base, edits, done) => changes.change(base, edits, done),
    settle: () => changes.settle(),
  }
}
