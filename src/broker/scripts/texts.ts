// The scripts that a node knows: those of the shards that it leads, and those of its own cache.
//
// Clients take a node for one Redis with one set of scripts. But a node of a cluster may lead several shards or none,
// and others tomorrow. So it caches what its clients load and run, and gives a shard the text when that needs it. The
// leader of a node without slots has all keys and all scripts in its one shard.

import { getOrMake } from '../../base/get-or-make.ts'
import type { Script } from '../../machine/lua/engine.ts'
import { ScriptTable } from '../../machine/scripts/script-table.ts'
import type { BrokerPorts, ReplicaPort, Shard } from '../ports.ts'
import { ScriptCacheGuard } from './script-cache-guard.ts'

/** See `BrokerContext`. */
export type TextsContext = {
  readonly ports: BrokerPorts
  shards(): readonly Shard[]
  ledShards(): readonly Shard[]
}

export class Texts {
  /** Not replicated, and empty after a start. */
  readonly cache = new ScriptTable()
  readonly #context: TextsContext
  readonly #hasSlots: boolean
  readonly #cacheGuards = new WeakMap<ReplicaPort, ScriptCacheGuard>()

  constructor(context: TextsContext) {
    this.#context = context
    this.#hasSlots = context.ports.options.clusterEnabled
  }

  /** Whether the cache is in use. */
  get isCaching(): boolean {
    return this.#hasSlots || this.#context.ledShards().length === 0
  }

  /** The tables that SCRIPT EXISTS and EVALSHA look into. */
  get tables(): readonly ScriptTable[] {
    const shards = this.#hasSlots ? this.#context.ledShards() : this.#context.shards()
    const tables = shards.map(({ machine }) => machine.scripts)
    return this.isCaching ? [this.cache, ...tables] : tables
  }

  /** @param sha in lower case */
  find(sha: string): Script | null {
    for (const table of this.tables) {
      const script = table === this.cache ? table.use(sha) : table.find(sha)
      if (script !== null) return script
    }
    return null
  }

  cacheGuardOf({ replica }: Shard): ScriptCacheGuard {
    return getOrMake(this.#cacheGuards, replica, () => new ScriptCacheGuard(replica))
  }
}
