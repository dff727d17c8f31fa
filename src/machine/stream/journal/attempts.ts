// How many attempts a job has made since it last parked. Parking forgives the earlier ones, but their count goes on,
// because the number of a delivery is its fence (delivery/fence.ts).

import type { Group } from '../groups/group.ts'
import { WORKERS } from '../jobs/format.ts'
import type { Stream } from '../stream.ts'
import type { Half, StreamId } from '../stream-id.ts'

export type InGroup = { readonly stream: Stream; readonly group: Group }

export function attemptsOf({ stream, group }: InGroup, id: StreamId, deliveries: Half): Half {
  const journals = stream.queue?.journals
  if (!journals || typeof deliveries !== 'number' || !stream.groups.is(WORKERS, group))
    return deliveries
  const forgiven = journals.forgivenOf(id)
  // A seek lets the deliveries count from 1 again.
  return forgiven <= deliveries ? deliveries - forgiven : deliveries
}
