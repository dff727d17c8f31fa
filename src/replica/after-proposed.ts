// Waits until all that a leader has proposed is applied, by a linearizable read that follows those writes.

import type { Query, ReplicaRefusal, Requester } from './ports.ts'

export type LinearizableReader<R> = {
  read(
    requester: Requester<R>,
    tag: number,
    query: Query<R>,
    afterWrites: boolean,
  ): ReplicaRefusal | null
}

/** @param done gets false if that cannot be known, because this replica does not lead or has too many reads */
export function afterProposed<R>(
  reader: LinearizableReader<R>,
  done: (isApplied: boolean) => void,
): void {
  const requester = { closed: false, answer: () => done(true), fail: () => done(false) }
  // A replica passes the reply on without reading it, and the requester ignores it.
  if (reader.read(requester, 0, { run: () => null as R }, true) !== null) done(false)
}
