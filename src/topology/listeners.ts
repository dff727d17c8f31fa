// The map as the clients of one listener see it.

import { getOrMake } from '../base/get-or-make.ts'
import { addressFor, type ListenerName } from '../base/listener.ts'
import type { NodeId } from '../base/types.ts'
import { byId, type NodeInfo, type SlotMap } from './slot-map.ts'

const views = new WeakMap<SlotMap, Map<ListenerName, SlotMap>>()

/** `node` with the addresses of one listener, and no others. */
export function nodeFor<N extends NodeInfo>(node: N, listener: ListenerName): N {
  return {
    ...node,
    resp: addressFor(node.resp, listener),
    grpc: addressFor(node.grpc, listener),
    admin: addressFor(node.admin, listener),
  }
}

/** `map` as the clients of `listener` see it. It is for replies, and must never be stored. */
export function mapFor(map: SlotMap, listener: ListenerName): SlotMap {
  if (listener === undefined) return map
  const byListener = getOrMake(views, map, () => new Map<ListenerName, SlotMap>())
  return getOrMake(byListener, listener, () =>
    map.with({ nodes: byId([...map.nodes.values()].map(node => nodeFor(node, listener))) }),
  )
}

/** `map` with the addresses of those of `announced` that have listeners. It must never be stored. */
export function withListeners(map: SlotMap, announced: ReadonlyMap<NodeId, NodeInfo>): SlotMap {
  const nodes = [...map.nodes.values()].map(node => {
    const { resp, grpc, admin } = announced.get(node.id) ?? node
    return [resp, grpc, admin].some(each => each.listeners) ? { ...node, resp, grpc, admin } : node
  })
  return nodes.every(node => node === map.nodes.get(node.id))
    ? map
    : map.with({ nodes: byId(nodes) })
}
