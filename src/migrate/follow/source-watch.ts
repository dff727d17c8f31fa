// Reads the source's map again and again: who the primaries are, and whether slots move between them.

import type { RespClient } from '../source/resp-client.ts'
import type { Primary, Source, SourceMap } from '../source/source.ts'

export type SourceView = {
  readonly map: SourceMap
  /** Ids of the primaries that import or migrate a slot. Its keys are then on two of them. */
  readonly moving: ReadonlySet<string>
}

export class SourceWatch {
  readonly #source: Source
  readonly #clients = new Map<string, RespClient>()

  constructor(source: Source) {
    this.#source = source
  }

  /** @throws OperationalError if no server answers */
  async look(): Promise<SourceView> {
    const map = await this.#source.discover()
    const moving = new Set<string>()
    if (map.kind !== 'cluster') return { map, moving }
    await Promise.all(
      map.primaries.map(async primary => {
        if (await this.#isMoving(primary)) moving.add(primary.id)
      }),
    )
    return { map, moving }
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
  }

  /** Only a node's own line shows its open slots. One that does not answer shows as a lost connection. */
  async #isMoving({ address }: Primary): Promise<boolean> {
    try {
      let client = this.#clients.get(address)
      if (client === undefined || client.isClosed) {
        client = await this.#source.connect(address)
        this.#clients.set(address, client)
      }
      return / \[\d+-[<>]-/.test(`${await client.call('CLUSTER', 'NODES')}`)
    } catch {
      return false
    }
  }
}
