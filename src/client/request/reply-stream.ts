// A stream that receives the replies for one client. Its key has an expiry, which is extended while the client reads
// it. So the key disappears also if the client is killed.

import { randomBytes } from 'node:crypto'
import type { Entry } from '../entry.ts'
import type { Executor } from '../executor.ts'
import { tail } from '../tail.ts'

const EXPIRY_MS = 60_000
const NAME_BYTES = 16
/** Replies that are read before they are trimmed. */
const TRIM_AFTER = 256
/** How long `close` tries to delete the key. The expiry removes it otherwise. */
const DELETE_MS = 1_000

export interface ReplyStreamHost {
  received(reply: Entry): void
  /** The stream cannot be created or read. */
  failed(stream: ReplyStream, error: Error): void
}

export class ReplyStream {
  readonly key: string
  /** Resolves when the key exists. */
  readonly ready: Promise<void>
  readonly #executor: Executor
  readonly #host: ReplyStreamHost
  readonly #stop = new AbortController()

  constructor(executor: Executor, prefix: string, host: ReplyStreamHost) {
    this.key = prefix + randomBytes(NAME_BYTES).toString('base64url')
    this.#executor = executor
    this.#host = host
    this.ready = this.#create()
    this.ready.then(() => this.#read()).catch((error: Error) => host.failed(this, error))
  }

  /** Extends the expiry. Must be called several times a minute. */
  async keep(): Promise<void> {
    // The key has expired if this process was suspended.
    if ((await this.#expire()) === 0 && !this.#stop.signal.aborted) await this.#create()
  }

  /** Ends reading, and deletes the key. Never fails. */
  async close(): Promise<void> {
    this.#stop.abort()
    await this.#executor.execute(['DEL', this.key], { deadlineMs: DELETE_MS }).catch(() => {})
  }

  async #create(): Promise<void> {
    // Both commands leave in one frame, so the node gets both or neither.
    const created = this.#executor.execute(['XADD', this.key, 'MAXLEN', 0, '*', '', ''])
    const [, count] = await Promise.all([created, this.#expire()])
    // The second has overtaken the first, which a node refused for a while.
    if (count === 0) await this.#expire()
  }

  #expire(): Promise<unknown> {
    return this.#executor.execute(['PEXPIRE', this.key, EXPIRY_MS])
  }

  async #read(): Promise<void> {
    const { signal } = this.#stop
    let count = 0
    for await (const { entry } of tail(this.#executor, null, {
      streams: [this.key],
      from: '0',
      signal,
    })) {
      this.#host.received(entry)
      count += 1
      // If this fails, the TTL removes the replies.
      if (count % TRIM_AFTER === 0)
        this.#executor.execute(['XTRIM', this.key, 'MINID', entry.id]).catch(() => {})
    }
  }
}
