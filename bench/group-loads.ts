// A backlog for a consumer group, and the acknowledgements of what XREADGROUP has brought.
//
// The driver finds the IDs in the answers by their shape and copies their bytes into
// the acknowledgements: parsing would be measured otherwise.

import { VALUE_BYTES } from './bench-context.ts'
import { Pipe } from './pipe.ts'
import { redisBenchmark, xadd } from './redis.ts'

/** In the slot of the ledger's key. */
export const KEY = '{bench-ledger}groups'
export const GROUP = 'g'
const CONNECTIONS = 50
const PIPELINE = 16
export const ENTRIES = 200_000
const CRLF = '\r\n'

export async function fillStream(port: number): Promise<void> {
  const load = { clients: CONNECTIONS, pipeline: PIPELINE, count: ENTRIES }
  await redisBenchmark({ port, command: xadd(KEY, VALUE_BYTES), ...load })
  const pipe = await Pipe.open(port)
  await pipe.ask('XGROUP', 'CREATE', KEY, GROUP, '0')
  pipe.close()
}

/** The IDs of the entries as bulk strings: nothing else follows `*2`. */
export function idsIn(answers: Buffer): string[] {
  const text = answers.latin1Slice()
  const ids: string[] = []
  for (let at = text.indexOf(ENTRY); at >= 0; at = text.indexOf(ENTRY, at)) {
    const from = at + ENTRY.length - 1
    const line = text.indexOf(CRLF, from) + CRLF.length
    at = line + Number(text.slice(from + 1, line - CRLF.length)) + CRLF.length
    // The fields of an entry begin with `*2`, too, but with a name and not with a time.
    if (text.charCodeAt(line) === DIGIT_ONE) ids.push(text.slice(from, at))
  }
  return ids
}

const ENTRY = '*2\r\n$'
const DIGIT_ONE = 0x31

export function acknowledge(ids: readonly string[], from: number, to: number): string {
  const head = `*${3 + to - from}\r\n$4\r\nXACK\r\n$${KEY.length}\r\n${KEY}\r\n$${GROUP.length}\r\n${GROUP}\r\n`
  return head + ids.slice(from, to).join('')
}
