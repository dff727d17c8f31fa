// Reads Server-Sent Events by `fetch`, since `EventSource` cannot send a login.

import { open } from './request.ts'

/**
 * The text of an event stream, in the pieces in which it arrives. It ends when the stream ends or breaks, or is silent
 * for `silenceMs`: a node that hangs closes no connection.
 *
 * @throws RequestError if the stream does not begin
 */
export async function* piecesOf(
  address: string,
  signal: AbortSignal,
  silenceMs: number,
): AsyncGenerator<string> {
  const own = new AbortController()
  const watch = () => setTimeout(() => own.abort(), silenceMs)
  let timer = watch()
  try {
    const { body } = await open(address, { signal: AbortSignal.any([signal, own.signal]) })
    const reader = body?.getReader()
    const decoder = new TextDecoder()
    for (;;) {
      const piece = await reader?.read().catch(() => undefined)
      if (piece?.value === undefined) return
      clearTimeout(timer)
      timer = watch()
      yield decoder.decode(piece.value, { stream: true })
    }
  } finally {
    clearTimeout(timer)
    own.abort()
  }
}

type Event<Data> = { [Name in keyof Data]: { name: Name; data: Data[Name] } }[keyof Data]

/** The named events in the pieces. `Data` has the type of their JSON by their name. */
export async function* eventsIn<Data>(pieces: AsyncIterable<string>): AsyncGenerator<Event<Data>> {
  let rest = ''
  for await (const piece of pieces) {
    const events = (rest + piece).split('\n\n')
    rest = events.pop() ?? ''
    for (const event of events) {
      // Only LF ends a line here. For a regular expression, so do characters that JSON leaves as they are.
      const lines = event.split('\n')
      const field = (start: string) => lines.find(l => l.startsWith(start))?.slice(start.length)
      const [name, data] = [field('event: '), field('data: ')]
      if (name !== undefined && data !== undefined)
        yield { name: name as keyof Data, data: JSON.parse(data) }
    }
  }
}

/** Resolves after `ms`, or when the signal aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    const end = () => {
      clearTimeout(timer)
      signal.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, signal.aborted ? 0 : ms)
    signal.addEventListener('abort', end)
  })
}
