// Pods of the StatefulSet `slotcast`, with volumes in a temporary folder and an API in memory.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import { type Api, ApiError, type ApiObject, type Kind } from '../../../../src/node/pod/api.ts'

const scratch = mkdtempSync(join(tmpdir(), 'slotcast-pods-'))
after(() => rmSync(scratch, { recursive: true }))

/** Merges what each manager has applied last, as Kubernetes does. test/kubernetes has the real one. */
export class MemoryApi implements Api {
  failure: Error | null = null
  readonly #objects = new Map<string, Map<string, ApiObject>>()

  async get(kind: Kind, name: string): Promise<ApiObject | null> {
    if (this.failure !== null) throw this.failure
    const parts = [...(this.#objects.get(`${kind}/${name}`)?.values() ?? [])]
    if (parts.length === 0) return null
    const ownerReferences = parts.flatMap(part => part.metadata?.ownerReferences ?? [])
    return {
      ...Object.assign({}, ...parts),
      metadata: { uid: `uid-${name}`, ownerReferences },
      data: Object.assign({}, ...parts.map(part => part.data)),
    }
  }

  async apply(kind: Kind, name: string, manager: string, fields: ApiObject): Promise<boolean> {
    if (this.failure !== null) throw this.failure
    const parts = this.#objects.get(`${kind}/${name}`) ?? new Map<string, ApiObject>()
    for (const [other, { data = {} }] of parts)
      for (const [key, value] of Object.entries(fields.data ?? {}))
        if (other !== manager && key in data && data[key] !== value) return false
    this.#objects.set(`${kind}/${name}`, parts.set(manager, fields))
    return true
  }

  fail(status: number): void {
    this.failure = new ApiError(status, `answers ${status}`)
  }

  scale(replicas: number): Promise<boolean> {
    return this.apply('StatefulSet', 'slotcast', 'helm', { spec: { replicas } })
  }
}

export function environmentOf(ordinal: number, more = {}) {
  return {
    SLOTCAST_POD: `slotcast-${ordinal}`,
    NAMESPACE: 'shop',
    FOUNDING_RECORD: 'slotcast-founding',
    POD_SERVICES: '7',
    POD_SERVICE_PORTS: '7001,7101,7201,7301,7401',
    ...more,
  }
}

/** An empty volume, and a configuration that uses it. */
export function volume(cluster = {}, node = {}) {
  const folder = mkdtempSync(join(scratch, 'volume-'))
  const dataDir = join(folder, 'data')
  const file = join(folder, 'slotcast.yaml')
  const config = {
    cluster: { replicas_per_shard: 3, join_token: 't'.repeat(32), ...cluster },
    node: {
      data_dir: dataDir,
      resp: { listen: '0.0.0.0:7001' },
      grpc: { listen: '0.0.0.0:7101' },
      peer: { listen: '0.0.0.0:7201' },
      admin: { listen: '0.0.0.0:7301' },
      ...node,
    },
  }
  writeFileSync(file, JSON.stringify(config))
  return { folder, dataDir, paths: [file] }
}
