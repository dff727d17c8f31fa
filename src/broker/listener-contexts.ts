// The contexts in which the node's own commands run: one for each listener, whose map has that listener's addresses.
//
// So a command that takes an address from its context tells the right one, without knowing of listeners.

import { getOrMake } from '../base/get-or-make.ts'
import { addressFor, type ListenerName } from '../base/listener.ts'
import { mapFor } from '../topology/listeners.ts'
import type { Directory, PortsContext } from './ports.ts'

/** `directory` as the clients of `listener` see it. */
export function directoryFor(directory: Directory, listener: ListenerName): Directory {
  return {
    ...directory,
    map: () => mapFor(directory.map(), listener),
    sentinelPortOf: node => {
      const port = directory.sentinelPortOf?.(node)
      const resp = directory.map().nodes.get(node)?.resp
      if (port === undefined || resp === undefined) return port
      // All listeners of a node have the same offset.
      return port - resp.port + addressFor(resp, listener).port
    },
  }
}

export class ListenerContexts<Context extends PortsContext> {
  readonly #default: Context
  /** Names come only from the configuration of nodes. */
  readonly #named = new Map<string, Context>()

  constructor(context: Context) {
    this.#default = context
  }

  of(listener: ListenerName): Context {
    if (listener === undefined) return this.#default
    return getOrMake(this.#named, listener, () => {
      const { ports } = this.#default
      const value = { ...ports, directory: directoryFor(ports.directory, listener) }
      // A copy would freeze the values of getters.
      return Object.create(this.#default, { ports: { value, enumerable: true } })
    })
  }
}
