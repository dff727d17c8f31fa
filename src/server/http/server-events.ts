// What all responses of Server-Sent Events share (HTML, section 9.2): their beginning, their format and their limit.

import type { ServerResponse } from 'node:http'
import { refuse } from './http-error.ts'

const EVENT_STREAMS_MAX = 1_000
/** How long a browser waits before it reconnects. */
const RETRY_MS = 500
/** A comment line, which shows proxies and clients that the connection is alive. */
const BEAT_MS = 15_000

/** Counts the open event streams of a door. */
export class EventStreamCount {
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Counts `response` until it closes. @returns false: there are too many, and it is answered */
  admit(response: ServerResponse): boolean {
    if (this.#size >= EVENT_STREAMS_MAX) {
      refuse(response, 503, `over ${EVENT_STREAMS_MAX} event streams`, { 'retry-after': '1' })
      return false
    }
    this.#size += 1
    response.once('close', () => {
      this.#size -= 1
    })
    return true
  }
}

/** Sends the head. @returns the interval of the comments, which the caller clears before it ends the response */
export function beginEvents(response: ServerResponse): NodeJS.Timeout {
  response.writeHead(200, {
    'content-type': 'text/event-stream; charset=utf-8',
    'cache-control': 'no-store',
    // Otherwise proxies keep events back until they have a full buffer.
    'x-accel-buffering': 'no',
  })
  response.write(`retry: ${RETRY_MS}\n\n`)
  const beat = (): unknown => response.writableNeedDrain || response.write(':\n\n')
  return setInterval(beat, BEAT_MS).unref()
}

/** JSON contains no line ends. */
export function namedEvent(name: string, data: unknown): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`
}
