// What nodes tell each other of a move (docs/internals/formats.md). Any message may be lost, late or repeated.
//
//   u8 kind | f64 move | f64 attempt | f64 x the numbers of the kind | bytes     (little-endian)

/** The numbers of each kind, in their order. The position of a kind is its byte. */
const NUMBERS = {
  /** Target to donor: the fills that it has proposed and applied. `again` is 1 if the later ones were lost. */
  pull: ['shard', 'received', 'applied', 'again'],
  /** Donor to target: `bytes` are those of fill `number`. */
  fill: ['number'],
  /** Donor to target: the fills that it has sent, and the bytes of changes that are left; -1 while keys are left. */
  status: ['sent', 'backlog'],
  /** Donor to target: the attempt cannot go on. `bytes` are the reason. */
  failed: [],
  /** Target to the source's leader. The target gives up after `timeoutMs`. */
  fence: ['shard', 'patienceMs'],
  /** Target to all nodes. */
  progress: ['copied', 'perSecond'],
} as const

type Kind = keyof typeof NUMBERS

export type MoveMessage<K extends Kind = Kind> = {
  [Each in K]: Readonly<Record<(typeof NUMBERS)[Each][number] | 'move' | 'attempt', number>> & {
    readonly kind: Each
    readonly bytes?: Buffer
  }
}[K]

const KINDS = Object.keys(NUMBERS) as readonly Kind[]
const NUMBER_BYTES = 8

export function encodeMessage(message: MoveMessage): Buffer {
  const names = namesOf(message.kind)
  const head = Buffer.alloc(1 + names.length * NUMBER_BYTES)
  head[0] = KINDS.indexOf(message.kind)
  for (const [i, name] of names.entries())
    head.writeDoubleLE(Reflect.get(message, name), 1 + i * NUMBER_BYTES)
  return message.bytes === undefined ? head : Buffer.concat([head, message.bytes])
}

/** @returns null: it is no message of this build. Its `bytes` are a view of `data` */
export function decodeMessage(data: Uint8Array): MoveMessage | null {
  const buffer = Buffer.from(data.buffer, data.byteOffset, data.length)
  const kind = KINDS[buffer[0] ?? -1]
  if (kind === undefined) return null
  const names = namesOf(kind)
  const end = 1 + names.length * NUMBER_BYTES
  if (buffer.length < end) return null
  const numbers = names.map((name, i) => [name, buffer.readDoubleLE(1 + i * NUMBER_BYTES)] as const)
  if (!numbers.every(([, value]) => Number.isSafeInteger(value))) return null
  return { ...Object.fromEntries(numbers), kind, bytes: buffer.subarray(end) } as MoveMessage
}

function namesOf(kind: Kind): readonly string[] {
  return ['move', 'attempt', ...NUMBERS[kind]]
}
