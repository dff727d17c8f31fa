// Addresses that nodes advertise, and at which this client has never got an answer. Unlike an outage that does not
// pass, so errors name the setting. Workers and consumers retry for ever, so there is a warning too.

import type { ServiceError } from '@grpc/grpc-js'
import { getOrMake } from '../../base/get-or-make.ts'
import { unreachableText } from '../../base/listener.ts'
import type { ClientSettings } from '../options.ts'
import { proxyNote } from '../session/proxy.ts'
import { reasonOf } from './seed-survey.ts'

/** By then a dead leader has a successor, and is not dialled any more. */
const WARN_AFTER_MS = 5_000
const WARN_EVERY_MS = 60_000

export class UnreachedAddresses {
  readonly #credentials: ClientSettings['credentials']
  /** The seeds, which no node is to blame for, and the addresses that have answered. */
  readonly #exempt: Set<string>
  readonly #failures = new Map<string, { text: string; warnAt: number }>()

  constructor({ seeds, credentials }: ClientSettings) {
    this.#credentials = credentials
    this.#exempt = new Set(seeds)
  }

  reached(address: string): void {
    this.#exempt.add(address)
    this.#failures.delete(address)
  }

  failed(address: string, reason: Error): void {
    if (this.#exempt.has(address)) return
    const now = performance.now()
    const failure = getOrMake(this.#failures, address, () => ({
      text: '',
      warnAt: now + WARN_AFTER_MS,
    }))
    failure.text =
      unreachableText(address, reasonOf(reason as ServiceError)) +
      proxyNote(address, this.#credentials)
    if (now < failure.warnAt) return
    failure.warnAt = now + WARN_EVERY_MS
    process.emitWarning(`cannot reach ${failure.text}`, { code: 'SLOTCAST_UNREACHABLE' })
  }

  /** Undefined: `address` is not one of them. */
  explain(address: string): string | undefined {
    return this.#failures.get(address)?.text
  }
}
