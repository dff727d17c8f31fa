// The clients of a flow over RESP. A consumer has one command in flight, as the loop of an application has.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { command, Pipe } from '../pipe.ts'
import { ask } from '../redis.ts'
import type { Flow } from './plan.ts'
import { type Clients, PRODUCERS, type Tally, VALUE } from './round.ts'
import { ageMs, STAMP_MARK } from './stamp.ts'

export const KEY = '{bench-ledger}flows'
const WAITING = ['COUNT', 10, 'BLOCK', 0, 'STREAMS', KEY] as const
/** IDs as bulk strings, ready to be sent back. */
const IDS = /\$\d+\r\n\d+-\d+\r\n/g
const FIRST_ID = '$1\r\n0\r\n'
const input = Buffer.allocUnsafeSlow(64 * 1024)

const text = (...words: readonly (string | number)[]): string => command(...words).latin1Slice()

/** A consumer's next command after a reply. Empty: there is no reply yet, or nothing to send. */
type Loop = (reply: string) => string

function loopOf({ kind }: Flow, consumer: number): Loop {
  if (kind === 'pubsub') return reply => (reply === '' ? text('SSUBSCRIBE', KEY) : '')
  if (kind === 'list') {
    const pop = text('BLPOP', KEY, 0)
    return () => pop
  }
  if (kind === 'xread') {
    const head = text('XREAD', ...WAITING, 0).slice(0, -FIRST_ID.length)
    return reply => head + (reply.match(IDS)?.at(-1) ?? FIRST_ID)
  }
  const group = kind === 'group' ? 0 : consumer
  const read = text('XREADGROUP', 'GROUP', group, consumer, ...WAITING, '>')
  const ack = text('XACK', KEY, group).slice('*3'.length)
  return reply => {
    const ids = reply.match(IDS)
    return ids === null ? read : `*${3 + ids.length}${ack}${ids.join('')}`
  }
}

/** The length of the first reply; 0: it is incomplete. No value here has a line end, so lines can be counted. */
function replyLength(replies: string): number {
  let at = 0
  for (let lines = 1; lines > 0; lines -= 1) {
    const end = replies.indexOf('\n', at)
    if (end < 0) return 0
    if (replies[at] === '$') lines += 1
    else if (replies[at] === '*') lines += Number(replies.slice(at + 1, end - 1))
    at = end + 1
  }
  return at
}

async function consume(port: number, loop: Loop, tally: Tally): Promise<Socket> {
  const take = (reply: string): void => {
    if (reply.startsWith('-')) {
      socket.destroy(new Error(reply.trim()))
      return
    }
    for (let at = reply.indexOf(STAMP_MARK); at >= 0; at = reply.indexOf(STAMP_MARK, at + 1))
      tally.delivered(ageMs(reply, at))
    const next = loop(reply)
    if (next !== '') socket.write(next, 'latin1')
  }
  let rest = ''
  const callback = (bytes: number): boolean => {
    rest += input.latin1Slice(0, bytes)
    for (let length = replyLength(rest); length > 0; length = replyLength(rest)) {
      take(rest.slice(0, length))
      rest = rest.slice(length)
    }
    return true
  }
  const socket = connect({
    host: '127.0.0.1',
    port,
    noDelay: true,
    onread: { buffer: input, callback },
  })
  socket.on('error', tally.failed)
  await once(socket, 'connect')
  take('')
  return socket
}

function requestOf({ kind }: Flow): string {
  if (kind === 'pubsub') return text('SPUBLISH', KEY, VALUE)
  return kind === 'list' ? text('RPUSH', KEY, VALUE) : text('XADD', KEY, '*', 'item', VALUE)
}

export async function respClients(port: number, flow: Flow, tally: Tally): Promise<Clients> {
  const pipe = await Pipe.open(port)
  const sockets: Socket[] = []
  try {
    await pipe.ask('DEL', KEY)
    const groups = flow.kind === 'groups' ? flow.consumers : Number(flow.kind === 'group')
    for (let i = 0; i < groups; i += 1) await pipe.ask('XGROUP', 'CREATE', KEY, i, '$', 'MKSTREAM')
    for (let i = 0; i < flow.consumers; i += 1)
      sockets.push(await consume(port, loopOf(flow, i), tally))
  } finally {
    pipe.close()
  }
  // Connections are accepted in order, so with this reply the consumers have arrived.
  await ask(port, ['PING'])
  return {
    port,
    producers: Array.from({ length: PRODUCERS }, () => ({
      greeting: '',
      request: requestOf(flow),
    })),
    close: () => {
      for (const socket of sockets) socket.destroy()
    },
  }
}
