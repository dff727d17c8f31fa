// Readmits a node whose data directory was lost, on request of an operator (docs/internals/decisions/0003).
//
// The map stores the id of each node's data directory. Only the leader of the meta shard proposes a new
// one. The entry names the directory that it replaces, so it has no effect if another change came first.

import type { NodeId } from '../base/types.ts'
import { readmitCommand } from '../topology/meta-machine.ts'
import { type MapPorts, mapLeaderElsewhere } from './map-leader.ts'

/** The data directory with which a node asks to be let in. */
export type Applicant = {
  readonly incarnation: string
  /** The directory has entries of a log. */
  readonly holdsData: boolean
}

export type ReadmissionPorts = MapPorts & {
  readonly isUp: (node: NodeId) => boolean
  /** The directory with which a node asked lately to be let in as `node`. Null: there was no such request. */
  readonly applicant: (node: NodeId) => Applicant | null
}

/** @param done gets null when the node called `name` is readmitted, or the reason why not, in one line */
export function readmit(
  ports: ReadmissionPorts,
  name: string,
  done: (refusal: string | null) => void,
): void {
  const elsewhere = mapLeaderElsewhere(ports)
  if (elsewhere !== null) {
    done(elsewhere)
    return
  }
  const node = [...ports.map().nodes.values()].find(each => each.name === name)
  if (node === undefined) {
    done(`there is no node ${name} in the map`)
    return
  }
  const applicant = ports.applicant(node.id)
  if (ports.isUp(node.id)) done(`${name} is up, and needs no readmission`)
  else if (applicant === null) {
    done(`${name} has not asked to be readmitted: start it, with an empty data directory`)
  } else if (applicant.incarnation === node.incarnation) {
    done(`${name} has the data directory that the cluster knows, and needs no readmission`)
  } else if (applicant.holdsData) {
    done(
      `${name} runs on a data directory that the cluster does not know, and that is not empty: start ${name} with the right one, or with an empty one if that is lost`,
    )
  } else {
    const { incarnation } = applicant
    ports.propose(readmitCommand({ id: node.id, incarnation, instead: node.incarnation }), done)
  }
}
