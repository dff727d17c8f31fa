// The commands of workers whose history `checkers/job-checker.ts` checks.

import type { Entry } from './answers.ts'

/** Claims nothing, and tells the deliveries of each entry. */
const WITH_COUNTS = 'CLAIM 9007199254740991'

/** A stream with the managed group `workers`, and the streams beside it. */
export class Jobs {
  readonly key: string

  /** @param key has a hash tag */
  constructor(key: string) {
    this.key = key
  }

  get results(): string {
    return `${this.key}:results`
  }

  get dead(): string {
    return `${this.key}:dead:workers`
  }

  get later(): string {
    return `${this.key}:later`
  }

  /** @param blockMs 0: it does not block */
  read(worker: string, count: number, blockMs = 0): string {
    const block = blockMs > 0 ? `BLOCK ${blockMs}` : ''
    return `XREADGROUP GROUP workers ${worker} COUNT ${count} ${block} ${WITH_COUNTS} STREAMS ${this.key} >`
  }

  renew(worker: string, ids: readonly string[]): string {
    return `XCLAIM ${this.key} workers ${worker} 0 ${ids.join(' ')} JUSTID OWNED`
  }

  nack(worker: string, mode: string, id: string): string {
    return `XNACK ${this.key} workers ${mode} IDS 1 ${id} OWNER ${worker}`
  }

  finish({ id, field }: Entry, token: string): string {
    const fields = `v ${field('v')} k "${field('k')}" id ${id} by ${token}`
    return `XADD ${this.results} ACK ${this.key} workers ${id} * ${fields}`
  }
}
