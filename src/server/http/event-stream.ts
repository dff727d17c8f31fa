// One response of Server-Sent Events (HTML, section 9.2): the entries of a feed, in order.
//
// The next command is sent once the socket has taken the last reply. So a client that does not read costs the memory of
// one reply. When the stream moves to another leader, the response ends with an event `moved`. The client reconnects by
// itself and is redirected. With a session that follows the leader, the response goes on instead.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import type { EventFeed, FeedEvent } from './feed.ts'
import { httpErrorOf } from './http-error.ts'
import type { CommandSession } from './http-session.ts'
import { beginEvents, namedEvent } from './server-events.ts'

/** How often a feed is asked again if it had no command. */
const AGAIN_MS = 1_000
const BUSY_GROUP = 'BUSYGROUP'

export class EventStream {
  readonly #response: ServerResponse
  readonly #session: CommandSession
  readonly #feed: EventFeed
  readonly #request: IncomingMessage
  readonly #ended: () => void
  #beat: NodeJS.Timeout | null = null
  #again: NodeJS.Timeout | null = null
  #isAsking = false
  #isOver = false

  /** @param ended called once, however the response ends */
  constructor(
    response: ServerResponse,
    session: CommandSession,
    feed: EventFeed,
    request: IncomingMessage,
    ended: () => void,
  ) {
    this.#response = response
    this.#session = session
    this.#feed = feed
    this.#request = request
    this.#ended = ended
    response.on('close', () => this.end())
    response.on('error', () => this.end())
    response.on('drain', () => this.#requestNext())
  }

  /** @param refuse ends the response if one of the first commands fails */
  begin(refuse: (reply: ErrorReply) => void): void {
    this.#open(0, refuse)
  }

  /** Entries of this group were acknowledged. */
  poke(): void {
    this.#feed.poke()
    this.#requestNext()
  }

  end(): void {
    if (this.#isOver) return
    this.#release()
    this.#response.end()
  }

  #release(): void {
    this.#isOver = true
    if (this.#beat !== null) clearInterval(this.#beat)
    if (this.#again !== null) clearTimeout(this.#again)
    this.#session.end()
    this.#ended()
  }

  /** Sends the feed's first commands, from number `i` on, before the first event. */
  #open(i: number, refuse: (reply: ErrorReply) => void): void {
    const args = this.#feed.opening[i]
    if (args === undefined) {
      this.#begin()
      return
    }
    this.#session.execute(args, reply => {
      if (reply.kind === 'error' && !reply.text.startsWith(BUSY_GROUP)) {
        this.#release()
        refuse(reply)
        return
      }
      if (i === this.#feed.opening.length - 1) this.#feed.opened(reply)
      this.#open(i + 1, refuse)
    })
  }

  #begin(): void {
    this.#beat = beginEvents(this.#response)
    this.#requestNext()
  }

  #requestNext(): void {
    const mayAsk = this.#beat !== null && !this.#isAsking && !this.#isOver
    if (!mayAsk || this.#response.writableNeedDrain) return
    const args = this.#feed.next()
    if (args === null) {
      this.#later()
      return
    }
    this.#isAsking = true
    this.#session.execute(args, reply => this.#take(reply))
  }

  #later(): void {
    if (this.#again !== null) return
    this.#again = setTimeout(() => {
      this.#again = null
      this.poke()
    }, AGAIN_MS)
    this.#again.unref()
  }

  #take(reply: Reply): void {
    this.#isAsking = false
    if (reply.kind === 'error') {
      this.#fail(reply)
      return
    }
    const events = this.#feed.take(reply)
    if (events.length > 0) this.#response.write(events.map(textOf).join(''))
    this.#requestNext()
  }

  /** Tries again later, or sends the last event: why the response ends. */
  #fail(reply: ErrorReply): void {
    const { status, error } = httpErrorOf(reply, this.#request)
    if (status === 503 && this.#session.followsLeader) {
      this.#later()
      return
    }
    const name = status === 307 || status === 503 ? 'moved' : 'failed'
    this.#response.write(namedEvent(name, { error }))
    this.end()
  }
}

/** JSON contains no line ends. */
function textOf(event: FeedEvent): string {
  return `id: ${event.id}\ndata: ${JSON.stringify(event)}\n\n`
}
