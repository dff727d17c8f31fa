// The largest that each command can be sent: words, keys, values, patterns, numbers.

import { connect } from 'node:net'
import { type Connection, listOf } from '../chaos/connection.ts'
import type { Prng } from '../sim/prng.ts'

const KiB = 1024
const MiB = 1024 * KiB

type Command = { readonly name: string; readonly arity: number; readonly group: string }
type Request = { readonly label: string; readonly bytes: Buffer }

/** What follows the name 200,000 times. */
const MANY = 200_000
/** Keys that hold something, by group. */
const KEYS: Readonly<Record<string, string>> = {
  stream: 's',
  list: 'l',
  set: 'a',
  string: 'x',
  hash: 'h',
  sortedset: 'z',
}

const WORDS: Readonly<Record<string, () => string>> = {
  'longest key': () => 'k'.repeat(64 * KiB),
  'long value': () => 'v'.repeat(MiB),
  'longest value': () => 'v'.repeat(16 * MiB),
  'pattern of stars': () => '*a'.repeat(150 * KiB),
  'pattern of a class': () => `*[${'a'.repeat(300 * KiB)}]b`,
  'most count': () => '9223372036854775807',
  'least count': () => '-9223372036854775808',
  'negative count': () => '-1000000',
  'a million': () => '1000000',
  'huge fraction': () => '1e308',
  digits: () => '9'.repeat(100_000),
  nothing: () => '',
}

function encoded(args: readonly string[]): Buffer {
  const parts = args.map(word => `$${word.length}\r\n${word}\r\n`)
  return Buffer.from(`*${args.length}\r\n${parts.join('')}`, 'latin1')
}

function inTransaction(bytes: Buffer): Buffer {
  return Buffer.concat([encoded(['MULTI']), bytes, encoded(['EXEC'])])
}

const TAIL = Buffer.from('$1\r\n1\r\n'.repeat(MANY), 'latin1')

function many(head: readonly string[]): Buffer {
  const args = head.map(word => `$${word.length}\r\n${word}\r\n`).join('')
  return Buffer.concat([Buffer.from(`*${head.length + MANY}\r\n${args}`, 'latin1'), TAIL])
}

/** What `command` is sent: 200,000 words, and `count` of the other extremes, or all. */
export function* extremesOf(command: Command, prng: Prng, count: number): Generator<Request> {
  const head = command.name.split('|')
  const key = KEYS[command.group] ?? 'x'
  const heads = [head, [...head, key]]
  // The cursor of a scan goes on from the beginning.
  if (command.name === 'scan') heads.push([...head, '0'])
  for (const args of heads)
    yield { label: `${args.join(' ')} and ${MANY} words`, bytes: many(args) }
  yield { label: `${command.name} in MULTI and ${MANY} words`, bytes: inTransaction(many(head)) }
  const names = Object.keys(WORDS).filter(name => count > 12 || name !== 'longest value')
  for (let i = 0; i < Math.min(count, names.length); i += 1) {
    const name = count >= names.length ? names[i] : names[prng.below(names.length)]
    const word = WORDS[name ?? '']?.() ?? ''
    const least = Math.max(1, Math.abs(command.arity) - head.length)
    const rest = new Array<string>(least).fill(word)
    // In place of all words, and behind a key that there is.
    for (const args of [rest, [key, ...rest.slice(0, Math.max(1, least - 1))]]) {
      const bytes = encoded([...head, ...args])
      const label = `${command.name} with ${name} x ${args.length}`
      yield prng.below(3) === 0
        ? { label: `${label} in MULTI`, bytes: inTransaction(bytes) }
        : { label, bytes }
    }
  }
}

/** Settings and options, with `#` in the place of an extreme. */
const OPTIONS = [
  'XGROUP CFGSET {d} g FILTER f #',
  'XGROUP CFGSET {d} g ORDERBY # LEASE 1',
  'XGROUP CFGSET {d} g LEASE # BACKOFF # # RATE # # HISTORY #',
  'XNACK {d} g FATAL IDS 1 1-0 REASON #',
  'XADD {d} EVERY name # * f v',
  'XADD {d} EVERY # 100 * f #',
  'XADD {d} TTL # DELAY # * f v',
  'XCFGSET {d} MAXLEN # MAXBYTES # ACKED',
]
const GROUP_AT_WORK = [
  // The first reply ends a request.
  'CLIENT REPLY OFF',
  'DEL {d} {d}:later {d}:dead:g',
  'XGROUP CREATE {d} g 0 MKSTREAM',
  'XGROUP CFGSET {d} g MAXDELIVERIES 1',
  ...Array<string>(200).fill(`XADD {d} 1-* f ${'a'.repeat(4 * KiB)}`),
  'XREADGROUP GROUP g c COUNT 1 STREAMS {d} >',
]

/** Each option of delivery with `count` of the extremes, or all, between two reads of a managed group. */
export function* optionExtremes(prng: Prng, count: number): Generator<Request> {
  const names = Object.keys(WORDS).filter(name => count > 12 || name !== 'longest value')
  for (const option of OPTIONS)
    for (const name of prng.shuffle(names).slice(0, count)) {
      const word = WORDS[name]?.() ?? ''
      const lines = [
        ...GROUP_AT_WORK,
        option,
        'XREADGROUP GROUP g c STREAMS {d} >',
        'CLIENT REPLY ON',
      ]
      const all = lines.map(line => encoded(line.split(' ').map(one => (one === '#' ? word : one))))
      yield { label: `${option} with ${name}`, bytes: Buffer.concat(all) }
    }
}

/** They end the node or hold up all clients, which is what they are for. */
export const LEFT_OUT = /^(shutdown|debug|client\|pause|quit|flushall|flushdb)$/
const ANSWER_MS = 300

/** Sends a request on a connection of its own; waits for the first of its answer, or a while. */
export function send(port: number, { bytes }: Request): Promise<void> {
  return new Promise(resolve => {
    const socket = connect(port, '127.0.0.1')
    const end = (): void => {
      clearTimeout(timer)
      socket.destroy()
      resolve()
    }
    const timer = setTimeout(end, ANSWER_MS * 10)
    socket.on('error', end)
    socket.on('close', end)
    socket.write(bytes, () => {
      clearTimeout(timer)
      setTimeout(end, ANSWER_MS).unref()
    })
    socket.once('data', () => setImmediate(end))
  })
}

/** The commands of a node, as it tells them. */
export async function commandsOf(connection: Connection): Promise<Command[]> {
  const commands: Command[] = []
  for (const name of listOf(await connection.ask(['COMMAND', 'LIST'])).map(String)) {
    const facts = listOf(listOf(await connection.ask(['COMMAND', 'INFO', name]))[0] ?? [])
    const categories = listOf(facts[6] ?? []).map(String)
    const group = Object.keys(KEYS).find(one => categories.includes(`@${one}`))
    commands.push({ name, arity: Number(facts[1]), group: group ?? '' })
  }
  return commands
}
