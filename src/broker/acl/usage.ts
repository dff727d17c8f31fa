// What the clients of one user use of this node, and what its quotas refused them.

import type { Ms } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { TokenBucket } from '../dispatch/token-bucket.ts'
import { record } from '../record.ts'
import { NO_QUOTAS, QUOTA_NAMES, type QuotaName, type Quotas } from './quotas.ts'

export class Usage {
  /** RESP connections. Clients of gRPC and HTTP log in with each request, so their connections belong to nobody. */
  connections = 0
  /** Commands that wait for other clients. */
  waits = 0
  /** Bytes that the node keeps for the clients: received, and not yet read by them. `Throttle` measures them. */
  memory = 0
  /** By quota. */
  readonly refused: Record<QuotaName, number> = { ...NO_QUOTAS }
  /** Since when `memory` is above the quota, not counting commands that run; null: it is not. Monotonic. */
  overSince: Ms | null = null
  /** By audited command: how many lines about it the log takes (audit.ts). */
  readonly audited = new Map<string, TokenBucket>()
  readonly #commands = new TokenBucket()
  readonly #bytes = new TokenBucket()

  /**
   * The quota that does not allow another command now, or null.
   *
   * @param mayWait the command may wait for other clients
   * @param now     monotonic
   * @param held    the bytes that count against the quota on memory
   */
  exceeded(quotas: Quotas, mayWait: boolean, now: Ms, held = this.memory): QuotaName | null {
    const { commands, bytes, memory } = quotas
    if (commands > 0 && this.#commands.left(commands, now) < 1) return 'commands'
    if (bytes > 0 && this.#bytes.left(bytes, now) <= 0) return 'bytes'
    if (memory > 0 && held > memory) return 'memory'
    return mayWait && this.hasAllWaits(quotas) ? 'waits' : null
  }

  /** Whether no other command may wait. */
  hasAllWaits({ waits }: Quotas): boolean {
    return waits > 0 && this.waits >= waits
  }

  /** Counts a command of `bytes`. Only for limits that there are: time does not make up for anything else. */
  take({ commands, bytes: bytesMax }: Quotas, bytes: number): void {
    if (commands > 0) this.#commands.take(1)
    if (bytesMax > 0) this.#bytes.take(bytes)
  }

  /** Counts the further commands of a batch. It has been admitted, so only the next command has to wait. */
  takeMore({ commands }: Quotas, count: number): void {
    if (commands > 0) this.#commands.take(count)
  }

  /** How long it takes until `exceeded` allows a command again, as far as that is known. */
  recovery(quotas: Quotas, name: QuotaName, now: Ms): Ms {
    if (name !== 'commands' && name !== 'bytes') return 0
    const perSecond = quotas[name]
    const missing =
      name === 'commands'
        ? 1 - this.#commands.left(perSecond, now)
        : -this.#bytes.left(perSecond, now)
    return (missing / perSecond) * 1000
  }

  /** For ACL QUOTA: limit, use and refusals of each quota. Of a rate, `used` is what time has not made up for. */
  describe(quotas: Quotas, now: Ms): Reply {
    const { connections, waits, memory } = this
    const spent = (bucket: TokenBucket, perSecond: number): number =>
      perSecond === 0 ? 0 : Math.ceil(perSecond - bucket.left(perSecond, now))
    const used: Quotas = {
      ...{ connections, waits, memory },
      commands: spent(this.#commands, quotas.commands),
      bytes: spent(this.#bytes, quotas.bytes),
    }
    const rows = QUOTA_NAMES.map(name => [
      name,
      record({ limit: quotas[name], used: used[name], refused: this.refused[name] }),
    ])
    return record(Object.fromEntries(rows))
  }
}
