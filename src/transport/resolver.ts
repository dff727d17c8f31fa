// Finds the addresses of peers' host names, so that no connection has to wait for a slow name server.
//
// A lookup cannot be cancelled, and the process has two threads for all of them. So each name has one lookup at a time,
// which outlasts the connection that has asked. Meanwhile connections get the addresses that are known.

import dns from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'
import { getOrMake } from '../base/get-or-make.ts'
import type { Ms } from '../base/types.ts'

/** How long a connection waits for a fresh answer if an address is known. */
const FRESH_MS: Ms = 30
const SLOW_MS: Ms = 1_000
/** A slow name is looked up again after this time even if its link is up, so that its warning can end. */
const RECHECK_MS: Ms = 15_000
/** Connections that wait for one name. Older ones have timed out long ago. */
const WAITERS_MAX = 256

type Name = {
  readonly host: string
  /** Of the last answer, in the order in which they are tried. */
  addresses: readonly string[]
  /** Where the peer's last connection came from. It is always tried, since a name server may cache an old address. */
  source: string | null
  /** Of the last lookup. */
  error: NodeJS.ErrnoException | null
  tookMs: Ms
  endedAt: Ms
  /** Of the lookup under way; null: there is none. */
  begunAt: Ms | null
  readonly waiters: ((addresses: readonly string[]) => void)[]
}

export class Resolver {
  readonly #names = new Map<string, Name>()
  /** Names that have failed slowly take turns, so that dead nodes leave a thread to the others. The first one runs. */
  readonly #failing = new Set<Name>()

  /** For `net.connect`, which tries the addresses one after the other, and keeps the name for TLS. */
  readonly lookup: LookupFunction = (host, { all }, done) => {
    const name = this.#nameOf(host)
    if (name.waiters.length >= WAITERS_MAX) name.waiters.shift()
    name.waiters.push(addresses => {
      const found = addresses.map(address => ({ address, family: isIP(address) }))
      const [first] = found
      if (first === undefined) done(name.error ?? new Error(`${host} has no address`), [])
      else if (all === true) done(null, found)
      else done(null, first.address, first.family)
    })
    this.#refresh(name)
    setTimeout(() => offerKnown(name), FRESH_MS).unref()
  }

  /** The peer at `host` has connected from `address`. It probably listens there too, which a handshake will show. */
  noteSource(host: string, address: string | undefined): void {
    if (address === undefined || isIP(host) !== 0) return
    const name = this.#nameOf(host)
    name.source = address.replace(/^::ffff:(?=\d+\.)/, '')
    setTimeout(() => offerKnown(name), FRESH_MS).unref()
  }

  /** The peer has answered at `address`, which is tried first from now on. */
  prefer(host: string, address: string | null): void {
    const name = this.#names.get(host)
    if (name !== undefined && address !== null)
      name.addresses = [...new Set([address, ...name.addresses])]
  }

  /** An attempt has failed, so its address is tried last. @param reached null: no connection was made */
  demote(host: string, reached: string | null): void {
    const name = this.#names.get(host)
    const known = name === undefined ? [] : knownOf(name)
    const address = reached ?? known[0]
    if (name === undefined || address === undefined || !known.includes(address)) return
    name.addresses = known.filter(each => each !== address)
    // The name is gone, and something else has its address now.
    if (reached === null || name.error?.code !== 'ENOTFOUND')
      name.addresses = [...name.addresses, address]
    else if (name.source === address) name.source = null
  }

  /** Those of `hosts` whose lookups are slow, and how long they take. */
  slowOf(hosts: Iterable<string>): ReadonlyMap<string, Ms> {
    const now = performance.now()
    const slow = new Map<string, Ms>()
    for (const host of hosts) {
      const name = this.#names.get(host)
      const ms = name === undefined ? 0 : Math.max(name.tookMs, now - (name.begunAt ?? now))
      if (ms > SLOW_MS) slow.set(host, ms)
    }
    return slow
  }

  /** Looks a slow name up again, unless that was done lately. */
  recheck(host: string): void {
    const name = this.#nameOf(host)
    if (performance.now() - name.endedAt > RECHECK_MS) this.#refresh(name)
  }

  #nameOf(host: string): Name {
    return getOrMake(this.#names, host, () => ({
      host,
      addresses: [],
      source: null,
      error: null,
      tookMs: 0,
      endedAt: 0,
      begunAt: null,
      waiters: [],
    }))
  }

  #refresh(name: Name): void {
    if (name.begunAt !== null) return
    const hasFailedSlowly = name.error !== null && name.tookMs > SLOW_MS
    if (!hasFailedSlowly || this.#failing.add(name).size === 1) this.#begin(name)
  }

  #begin(name: Name): void {
    const begunAt = performance.now()
    name.begunAt = begunAt
    dns.lookup(name.host, { all: true, hints: dns.ADDRCONFIG }, (error, found) => {
      const endedAt = performance.now()
      Object.assign(name, { error, begunAt: null, endedAt, tookMs: endedAt - begunAt })
      if (error === null) {
        const fresh = found.map(({ address }) => address)
        const kept = name.addresses.filter(each => fresh.includes(each) || each === name.source)
        name.addresses = [...new Set([...kept, ...fresh])]
      }
      const [next] = this.#failing.delete(name) ? this.#failing : []
      if (next !== undefined) this.#begin(next)
      answer(name, knownOf(name))
    })
  }
}

function knownOf({ addresses, source }: Name): readonly string[] {
  return source === null || addresses.includes(source) ? addresses : [...addresses, source]
}

function offerKnown(name: Name): void {
  const known = knownOf(name)
  if (known.length > 0) answer(name, known)
}

function answer({ waiters }: Name, addresses: readonly string[]): void {
  for (const waiter of waiters.splice(0)) waiter(addresses)
}

/** One for the process, like the threads. So a node that has joined knows the member that it has asked. */
export const resolver = new Resolver()
