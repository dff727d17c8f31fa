// A signature in the address of a redirect, so that the next node admits the web page.
//
// If a browser is redirected from one foreign origin to another, it sends `Origin: null` to the second (Fetch, section
// 4.4). It does the same for every sandboxed frame of every website. So the node that admitted the page signs the
// address to which it redirects.

import { createHmac, timingSafeEqual } from 'node:crypto'

const PARAMETER = /[?&]pass=(\d{1,15})-([0-9a-f]{64})$/
/** Time for the redirect, its preflight, and clocks that differ. */
const LIFETIME_MS = 60_000

export class RedirectPass {
  readonly #secret: () => string

  /** @param secret known to the nodes of a cluster and not to web pages; empty: not known yet */
  constructor(secret: () => string) {
    this.#secret = secret
  }

  /** @returns path and query `url` with a new pass at the end */
  sign(url: string): string {
    const bare = url.replace(PARAMETER, '')
    const until = String(Date.now() + LIFETIME_MS)
    return `${bare}${bare.includes('?') ? '&' : '?'}pass=${until}-${this.#digest(bare, until).toString('hex')}`
  }

  /** Whether a node of this cluster has just redirected a client to exactly this path and query. */
  isSigned(url: string): boolean {
    const [, until = '', digest = ''] = PARAMETER.exec(url) ?? []
    if (digest === '' || Number(until) < Date.now() || this.#secret() === '') return false
    const expected = this.#digest(url.replace(PARAMETER, ''), until)
    return timingSafeEqual(expected, Buffer.from(digest, 'hex'))
  }

  #digest(bare: string, until: string): Buffer {
    return createHmac('sha256', this.#secret()).update(`${until} ${bare}`).digest()
  }
}
