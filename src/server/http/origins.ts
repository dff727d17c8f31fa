// Decides which web pages may use this door (Fetch, section 3.2: CORS).
//
// A browser lets any page send a request to any address, and names the page's origin. Requests of other origins are
// refused unless they are configured. Clients that are no browsers send no origin. Browsers send none either for
// images and links, but `Sec-Fetch-Site` tells where they are from: each would open an event stream.
// They send that header only over HTTPS and to localhost. So a worker's GET, which takes entries, is refused
// whenever a browser does not show where it is from.
//
// A `*` admits pages that the operator has never seen. They may read, append and work for a group, and change no more.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { schemeOf } from './address.ts'
import { HostNames, nameOf } from './host-names.ts'
import type { RedirectPass } from './redirect-pass.ts'
import { route } from './router.ts'
import { isStreamOperation } from './streams.ts'

export const ANY_ORIGIN = '*'
/** How long a browser may keep the result, in seconds. */
const MAX_AGE_SECONDS = '600'
const API = '/v1/'
/** Load balancers ask by names that the node does not know. */
const HEALTH_CHECKS: ReadonlySet<string | undefined> = new Set([
  '/healthz',
  '/readyz',
  '/can-stop',
  '/leader',
])

export type OriginsOptions = {
  /** As browsers send them: `http://localhost:3000`. `*` as the port: every port; `*` alone: all origins. */
  readonly allowed: readonly string[]
  /** Names by which clients know this node: host-names.ts. */
  readonly hosts: readonly string[]
  readonly pass: RedirectPass
}

export class Origins {
  readonly #allowed: ReadonlySet<string>
  readonly #hosts: HostNames
  readonly #pass: RedirectPass

  constructor({ allowed, hosts, pass }: OriginsOptions) {
    this.#allowed = new Set(allowed)
    const named = allowed.map(origin => nameOf(origin.replace(/^https?:\/\//, '')))
    this.#hosts = new HostNames([...hosts, ...named])
    this.#pass = pass
  }

  /** Whether `Host` names this node. Otherwise it may be the name of a website that points here. */
  isNamed({ headers: { host = '' } }: IncomingMessage): boolean {
    return this.#hosts.includes(host)
  }

  /** @returns false: the request is answered already */
  admit(request: IncomingMessage, response: ServerResponse): boolean {
    response.setHeader('vary', 'Origin')
    const { origin } = request.headers
    const reason = this.#refusal(request)
    if (reason !== null) {
      request.resume()
      response.writeHead(403, { 'content-type': 'text/plain; charset=utf-8' })
      response.end(`${reason}\n`)
      return false
    }
    if (origin === undefined || isOwn(origin, request)) return true
    response.setHeader('access-control-allow-origin', origin)
    response.setHeader('access-control-expose-headers', 'retry-after')
    if (request.method === 'OPTIONS') {
      request.resume()
      response.writeHead(204, {
        'access-control-allow-methods': 'GET, HEAD, POST, PATCH, DELETE',
        'access-control-allow-headers':
          'authorization, content-type, last-event-id, x-requested-with',
        'access-control-max-age': MAX_AGE_SECONDS,
      })
      response.end()
      return false
    }
    // A redirect repeats the address, so the pass is included.
    request.url = this.#pass.sign(request.url ?? '/')
    return true
  }

  #refusal(request: IncomingMessage): string | null {
    if (!this.isNamed(request) && !HEALTH_CHECKS.has(request.url)) {
      return `${request.headers.host} is not a name of this node: see node.admin.allow_hosts`
    }
    const foreign = this.#allowed.has(ANY_ORIGIN) ? null : this.#foreign(request)
    const reason = foreign ?? this.#unnamed(request)
    if (reason !== null) return `${reason}: see node.admin.allow_origins`
    return mayBeEmbedded(request) && isWorkerByGet(request)
      ? 'this GET would take entries, and may come from a page of another site: use POST'
      : null
  }

  #foreign(request: IncomingMessage): string | null {
    const { headers, url = '/' } = request
    const { origin } = headers
    if (origin === undefined) {
      const site = headers['sec-fetch-site'] ?? 'none'
      const isForeign = site !== 'none' && site !== 'same-origin'
      return isForeign && url.startsWith(API) ? 'pages of other origins may not do this' : null
    }
    if (isOwn(origin, request) || this.#isAllowed(origin)) return null
    if (origin !== 'null') return `pages of ${origin} may not use this API`
    if (this.#pass.isSigned(url)) return null
    return 'a page without an origin, such as a file, may not use this API; serve it over HTTP'
  }

  #unnamed(request: IncomingMessage): string | null {
    const { method, url, headers } = request
    const { origin } = headers
    if (origin === undefined || method === 'GET') return null
    if (isOwn(origin, request) || this.#allowed.has(origin)) return null
    const match = route(method, url)
    if (match === null || 'error' in match || isStreamOperation(match.id)) return null
    return `pages of ${origin} may do this only if their origin is named without a *`
  }

  #isAllowed(origin: string): boolean {
    return this.#allowed.has(origin) || this.#allowed.has(origin.replace(/(:\d+)?$/, ':*'))
  }
}

/** Whether this node served the page. Without TLS, a proxy before the node may have added it. */
function isOwn(origin: string, { headers: { host = '' }, socket }: IncomingMessage): boolean {
  const isOwnName = origin === `https://${host}` || origin === `http://${host}`
  return isOwnName && (schemeOf(socket) === 'http' || origin.startsWith('https:'))
}

/** Whether a browser may have sent the request for an image, a link or a script of another site, or in advance. */
function mayBeEmbedded(request: IncomingMessage): boolean {
  const { origin, referer, 'sec-fetch-site': site, 'user-agent': agent = '' } = request.headers
  if (request.headers['sec-purpose'] !== undefined) return true
  if (origin !== undefined) return false
  if (site !== undefined) return site !== 'none' && site !== 'same-origin'
  if (referer !== undefined) return !isOwn(URL.parse(referer)?.origin ?? '', request)
  // A page can leave out the referrer. It cannot change the agent unless it names its origin.
  return agent.startsWith('Mozilla/')
}

function isWorkerByGet({ method, url }: IncomingMessage): boolean {
  const match = method === 'GET' ? route(method, url) : null
  return match !== null && 'id' in match && match.id === 'consumeGroup'
}
