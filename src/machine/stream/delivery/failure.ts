// The error that has ended an attempt: its type, message, stack and causes. It is stored as JSON text, and this is the
// one place that cuts it to size. Replicas run this code, so its results are part of the cluster version.

/** The most bytes of the stored text. */
export const FAILURE_BYTES_MAX = 4096
const CAUSES_MAX = 8
/** A longer text is not parsed, since every replica would do that while it applies an entry. */
const PARSED_BYTES_MAX = 256 * 1024
const MARK = '[... cut ...]'
/** The mark with a line break on each side, as JSON. */
const MARK_BYTES = MARK.length + 4

const TEXTS = ['type', 'message', 'stack'] as const
/** How the texts share the bytes. What a short text does not need goes to the others. */
const OWN_WEIGHTS = { type: 2, message: 2, stack: 4 }
const CAUSE_WEIGHTS = { type: 2, message: 1, stack: 1 }

export type FailureLink = Readonly<Record<(typeof TEXTS)[number], string>>

/** See `JobFailure` in job.proto. */
export type Failure = FailureLink & {
  readonly causes: readonly FailureLink[]
  readonly truncated: boolean
}

const NO_TEXTS: FailureLink = { type: '', message: '', stack: '' }

/** The stored form of `failure`, as UTF-8 of at most FAILURE_BYTES_MAX. */
export function encodeFailure(failure: Failure): Buffer {
  return Buffer.from(JSON.stringify(fitted(failure)))
}

/** Any bytes are a failure: what is no JSON object with one of the texts counts as a stack. */
export function decodeFailure(bytes: Buffer): Failure {
  const value = bytes.length <= PARSED_BYTES_MAX ? parsed(bytes.toString()) : null
  if (!TEXTS.some(name => typeof value?.[name] === 'string'))
    return fitted({ ...NO_TEXTS, stack: endsOf(bytes), causes: [], truncated: false })
  const causes = Array.isArray(value?.causes) ? value.causes.slice(0, CAUSES_MAX + 1) : []
  return fitted({
    ...linkOf(value),
    causes: causes.map(linkOf),
    truncated: value?.truncated === true,
  })
}

/** What the state keeps of the bytes that a client has sent, as latin1 text. */
export function storedFailure(bytes: Buffer): string {
  return bytes.length === 0 ? '' : Buffer.from(JSON.stringify(decodeFailure(bytes))).latin1Slice()
}

type Parsed = Partial<Record<keyof Failure, unknown>> | null

function parsed(text: string): Parsed {
  try {
    return JSON.parse(text) as Parsed
  } catch {
    return null
  }
}

function linkOf(value: Parsed): FailureLink {
  const textOf = (text: unknown): string => (typeof text === 'string' ? text.toWellFormed() : '')
  return { type: textOf(value?.type), message: textOf(value?.message), stack: textOf(value?.stack) }
}

/** Leaves out a middle that would be cut anyway. */
function endsOf(bytes: Buffer): string {
  if (bytes.length <= 2 * FAILURE_BYTES_MAX) return bytes.toString()
  const tail = bytes.toString('utf8', bytes.length - FAILURE_BYTES_MAX)
  return bytes.toString('utf8', 0, FAILURE_BYTES_MAX) + tail
}

/** A failure that fits stays as it is, so it can be cut again. */
function fitted(failure: Failure): Failure {
  const links = [failure, ...failure.causes.slice(0, CAUSES_MAX)].map(link => ({ ...linkOf(link) }))
  const texts = links.flatMap((link, i) =>
    TEXTS.map(name => {
      const weight = (i === 0 ? OWN_WEIGHTS : CAUSE_WEIGHTS)[name]
      return { link, name, weight, bytes: jsonBytes(link[name]) }
    }),
  )
  let truncated = failure.truncated || failure.causes.length > CAUSES_MAX
  const frame = { ...NO_TEXTS, causes: links.slice(1).map(() => NO_TEXTS), truncated: false }
  let left = FAILURE_BYTES_MAX - JSON.stringify(frame).length
  let weights = texts.reduce((sum, { weight }) => sum + weight, 0)
  texts.sort((a, b) => a.bytes * b.weight - b.bytes * a.weight)
  for (const { link, name, weight, bytes } of texts) {
    const share = Math.floor((left * weight) / weights)
    if (bytes > share) {
      link[name] = shortened(link[name], share)
      truncated = true
    }
    left -= bytes > share ? jsonBytes(link[name]) : bytes
    weights -= weight
  }
  const [own = NO_TEXTS, ...causes] = links
  return { ...own, causes, truncated }
}

/** The bytes of `text` within JSON. For a text that cannot fit, it is only a lower bound. */
function jsonBytes(text: string): number {
  return text.length > FAILURE_BYTES_MAX ? text.length : Buffer.byteLength(JSON.stringify(text)) - 2
}

/** Keeps the head and the tail, since languages differ in which end of a stack has the error's place. */
function shortened(text: string, bytes: number): string {
  const half = Math.floor((bytes - MARK_BYTES) / 2)
  const head = text.slice(0, unitsWithin(text, half, 1))
  const tail = text.slice(text.length - unitsWithin(text, half, -1))
  // A line is cut only if leaving it out would waste half of the room.
  const headEnd = head.lastIndexOf('\n') + 1
  const tailStart = tail.indexOf('\n')
  const before = headEnd > head.length / 2 ? head.slice(0, headEnd) : `${head} `
  const after = tailStart >= 0 && tailStart < tail.length / 2 ? tail.slice(tailStart) : ` ${tail}`
  return before + MARK + after
}

/** How many code units of whole characters fit into `bytes` of JSON, from the start or, with -1, from the end. */
function unitsWithin(text: string, bytes: number, step: 1 | -1): number {
  let units = 0
  for (let left = bytes; units < text.length;) {
    const code = text.charCodeAt(step === 1 ? units : text.length - 1 - units)
    const isPair = code >= 0xd800 && code <= 0xdfff
    left -= isPair ? 4 : unitBytes(code)
    if (left < 0) break
    units += isPair ? 2 : 1
  }
  return units
}

const ASCII_BYTES = Array.from({ length: 0x80 }, (_, code) => jsonBytes(String.fromCharCode(code)))

function unitBytes(code: number): number {
  return ASCII_BYTES[code] ?? (code < 0x800 ? 2 : 3)
}
