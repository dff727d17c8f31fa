// Serves the files of the web console. They hold no data, so they need no login.
//
// Nothing is loaded before the first request.

import { hash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { extname } from 'node:path'
import { promisify } from 'node:util'
import type { Faults } from '../../base/faults.ts'
import { CONSOLE_POLICY } from './browser-headers.ts'
import { guarded } from './guarded.ts'

type Asset = {
  readonly plain: Buffer
  readonly gzipped: Buffer
  readonly headers: Readonly<Record<string, string>> & { readonly etag: string }
}

const TEXT = 'text/plain; charset=utf-8'
const TYPES: Readonly<Record<string, string>> = {
  '': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
}
/** The name of an asset has the hash of its content. */
const FOR_EVER = 'public, max-age=31536000, immutable'
const ACCEPTS_GZIP = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i

export class ConsoleAssets {
  readonly #faults: Faults
  #assets: Promise<ReadonlyMap<string, Asset>> | null = null

  constructor(faults: Faults) {
    this.#faults = faults
  }

  /** @returns false: the path is not one of the console */
  serve(request: IncomingMessage, response: ServerResponse, path: string): boolean {
    if (path !== '/' && !path.startsWith('/assets/')) return false
    request.resume()
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      response.writeHead(405, { 'content-type': TEXT, allow: 'GET, HEAD' })
      response.end('only GET and HEAD\n')
      return true
    }
    // A failure is kept, too: otherwise anybody could make the node compile again and again.
    this.#assets ??= load()
    this.#assets.then(
      assets => guarded(this.#faults, response, () => send(request, response, assets.get(path))),
      (error: Error) => {
        response.writeHead(500, { 'content-type': TEXT })
        response.end(`the console could not be compiled: ${error.message}\n`)
      },
    )
    return true
  }
}

async function load(): Promise<ReadonlyMap<string, Asset>> {
  const { consoleFiles } = await import('./console-bundle.ts')
  const gzip = promisify((await import('node:zlib')).gzip)
  const assets = new Map<string, Asset>()
  for (const [path, text] of Object.entries(await consoleFiles())) {
    const plain = Buffer.from(text)
    const headers = {
      'content-type': TYPES[extname(path)] ?? TEXT,
      'cache-control': path === '' ? 'no-cache' : FOR_EVER,
      etag: `W/"${hash('sha256', plain, 'base64url')}"`,
      vary: 'Origin, Accept-Encoding',
      ...(path === '' && { 'content-security-policy': CONSOLE_POLICY }),
    }
    assets.set(`/${path}`, { plain, gzipped: await gzip(plain), headers })
  }
  return assets
}

function send(request: IncomingMessage, response: ServerResponse, asset: Asset | undefined): void {
  if (asset === undefined) {
    response.writeHead(404, { 'content-type': TEXT, 'cache-control': 'no-store' })
    response.end('no such file of the console; reload the page\n')
    return
  }
  if (request.headers['if-none-match']?.includes(asset.headers.etag)) {
    response.writeHead(304, asset.headers).end()
    return
  }
  const isGzipped = ACCEPTS_GZIP.test(request.headers['accept-encoding'] ?? '')
  const body = isGzipped ? asset.gzipped : asset.plain
  response.writeHead(200, {
    ...asset.headers,
    'content-length': body.length,
    ...(isGzipped && { 'content-encoding': 'gzip' }),
  })
  response.end(body)
}
