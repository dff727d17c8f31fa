// The invalidations that wait for one client until the end of the turn, and their messages.

import { getOrMake } from '../../base/get-or-make.ts'
import { limits } from '../../base/limits.ts'
import { array, bulk, integer, NULL, type Reply, text } from '../../machine/replies/reply.ts'
import type { SessionClient } from '../sessions/session-client.ts'

/** The part of a `Session` that gets messages. */
export type Recipient = {
  readonly protocol: 2 | 3
  readonly subscribed: boolean
  withClient(callback: (client: SessionClient) => void): void
}

const INVALIDATE = text('invalidate')
const MESSAGE = text('message')
const CHANNEL = text('__redis__:invalidate')
const REDIRECT_BROKEN = text('tracking-redir-broken')
/** Memory for a key beside its bytes, roughly. */
const KEY_BYTES = 64

function listOf(keys: readonly string[]): Reply {
  return array(keys.map(key => bulk(Buffer.from(key, 'latin1'))))
}

export class Invalidations {
  /** Each of these keys gets a message of its own. */
  readonly #single = new Set<string>()
  /** The keys of one prefix share a message. */
  readonly #byPrefix = new Map<string, Set<string>>()
  #bytes = 0
  #isAll = false

  /** @param prefix the one that `key` has matched; null: the client has read it */
  add(key: string, prefix: string | null): void {
    if (this.#isAll) return
    const keys = prefix === null ? this.#single : getOrMake(this.#byPrefix, prefix, () => new Set())
    if (keys.has(key)) return
    keys.add(key)
    this.#bytes += KEY_BYTES + key.length
    if (this.#bytes > limits.invalidationBytesMax) this.addAll()
  }

  addAll(): void {
    this.#clear()
    this.#isAll = true
  }

  /** Removes all. @returns for each message its keys, or the null that stands for all keys */
  take(mayBroadcast: (key: string) => boolean): Reply[] {
    const lists = this.#isAll ? [NULL] : [...this.#single].map(key => listOf([key]))
    for (const keys of this.#byPrefix.values()) {
      const shown = [...keys].filter(mayBroadcast)
      if (shown.length > 0) lists.push(listOf(shown))
    }
    this.#clear()
    return lists
  }

  #clear(): void {
    this.#single.clear()
    this.#byPrefix.clear()
    this.#bytes = 0
    this.#isAll = false
  }
}

function push(session: Recipient, pushes: readonly (readonly Reply[])[]): void {
  session.withClient(client => client.push?.({ kind: 'pushes', pushes }))
}

/** In RESP2 only a subscriber can tell a message from a reply, so others get none. @param lists from `take` */
export function sendInvalidations(
  to: Recipient,
  lists: readonly Reply[],
  isRedirected: boolean,
): void {
  if (to.protocol === 2 && !(isRedirected && to.subscribed)) return
  const head = to.protocol === 3 ? [INVALIDATE] : [MESSAGE, CHANNEL]
  const pushes = lists.map(keys => [...head, keys])
  push(to, pushes)
}

export function sendRedirectBroken(to: Recipient, redirect: number): void {
  if (to.protocol === 3) push(to, [[REDIRECT_BROKEN, integer(redirect)]])
}
