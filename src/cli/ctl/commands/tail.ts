// `slotcast ctl tail`. Each read names the last ID that was printed, so a change of leader makes no gap and no repeat.

import { isUtf8 } from 'node:buffer'
import { entryIn, splitEntry } from '../../../base/partitions.ts'
import type { StreamEntry } from '../../../gen/slotcast/v1/stream.ts'
import { StreamServiceService as streams } from '../../../gen/slotcast/v1/stream_service.ts'
import { type AnyNode, isTransient } from '../any-node.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { requireStream, withParts } from '../keyed.ts'
import { endWhenReaderLeaves } from '../output/closed-pipe.ts'
import { bytesJson, refuse, toJson, writeLines } from '../output/output.ts'
import { safeJson, safeText } from '../output/untrusted.ts'
import { BEFORE_ALL, idBefore, isAfter } from '../positions.ts'
import { nameWord, shownName } from '../shell-words.ts'
import { parseCount } from '../values.ts'

const LAST = '10'
const PAGE = 500
const PAGE_BYTES = 1024n * 1024n
/** Entries of one step backwards. That call has no bound in bytes. */
const BACK_STEP = 32
/** Well below the time after which a node counts as silent. */
const BLOCK = { seconds: 4n, nanos: 0 }
/** Bytes of a value that a terminal gets. */
const SHOWN_MAX = 2_048

export const TAIL_COMMANDS: Readonly<Record<string, ControlCommand>> = { tail }

function tail(flags: ControlFlags, args: string[]): Promise<void> {
  const { from, follow = true } = flags
  if (from !== undefined && flags.last !== undefined) refuse('--last and --from cannot be combined')
  const last = flags.last === '0' ? 0 : parseCount('--last', flags.last ?? LAST)
  const { index, entry: place } = splitEntry(from ?? '')
  const start = from === undefined ? null : idBefore('--from', place, Date.now())
  let left =
    flags.count === undefined ? Number.POSITIVE_INFINITY : parseCount('--count', flags.count)
  return withParts(flags, args, async (cluster, names, parts) => {
    if (index === null)
      parts.requirePlain(
        `name a partition, as in --from 10m@0, or use \`${flags.invocation} jobs ${nameWord(names.key)} waiting\``,
      )
    const { key } = parts.find(from ?? '')
    await requireStream(cluster, flags, key)
    const recent = await recentIds(cluster, key, start === null ? last : 0)
    // Without an end, a stream that grows faster than it is printed would keep --no-follow going.
    const isWanted = (id: string): boolean => follow || !isAfter(id, recent.newest)
    let after = start ?? recent.before
    if (follow) endWhenReaderLeaves()
    while (left > 0) {
      const page = await read(cluster, key, after, follow)
      const entries = page.filter(({ id }) => isWanted(id)).slice(0, left)
      if (entries.length === 0 && !follow) return
      const named = entries.map(entry => ({ ...entry, id: entryIn(index, entry.id) }))
      await writeLines(named.map(flags.json ? entryJson : entryLine))
      after = entries.at(-1)?.id ?? after
      left -= entries.length
    }
  })
}

/** The ID of the newest entry, and the ID after which the last `count` entries come. */
async function recentIds(
  cluster: AnyNode,
  key: Buffer,
  count: number,
): Promise<{ newest: string; before: string }> {
  let newest: string | undefined
  for (let left = count + 1, end = '+'; ;) {
    const step = Math.min(left, BACK_STEP)
    const request = { key, start: '-', end, count: BigInt(step) }
    const { entries } = await cluster.requestLeader(streams.reverseRange, request)
    newest ??= entries[0]?.id ?? BEFORE_ALL
    const oldest = entries[step - 1]?.id
    left -= step
    if (oldest === undefined || left === 0) return { newest, before: oldest ?? BEFORE_ALL }
    end = `(${oldest}`
  }
}

/** With `follow` it waits for entries, and for a cluster that is down. */
async function read(
  cluster: AnyNode,
  key: Buffer,
  after: string,
  follow: boolean,
): Promise<StreamEntry[]> {
  const request = {
    streams: [{ key, after }],
    count: BigInt(PAGE),
    block: follow ? BLOCK : undefined,
    maxCount: 0n,
    maxBytes: PAGE_BYTES,
  }
  for (let isTold = false; ; isTold = true) {
    try {
      return (await cluster.requestLeader(streams.read, request)).streams[0]?.entries ?? []
    } catch (error) {
      if (!follow || !isTransient(error)) throw error
      if (!isTold) process.stderr.write(`slotcast: ${(error as Error).message}; still trying\n`)
    }
  }
}

/** Fields are pairs, because an entry may have a name twice. */
function entryJson({ id, fields }: StreamEntry): string {
  return toJson(
    { id, fields: fields.map(({ name, value }) => [bytesJson(name), bytesJson(value)]) },
    0,
  )
}

function entryLine({ id, fields }: StreamEntry): string {
  return [id, ...fields.map(({ name, value }) => `${shownName(name)}=${valueText(value)}`)].join(
    ' ',
  )
}

/** Words and JSON as they are, other text in quotes, and other bytes in base64. */
function valueText(value: Buffer): string {
  const isCut = process.stdout.isTTY && value.length > SHOWN_MAX
  const part = isCut ? value.subarray(0, SHOWN_MAX) : value
  const more = isCut ? `... (${value.length} bytes)` : ''
  if (!isUtf8(value)) return `base64:${part.toString('base64')}${more}`
  const text = part.toString()
  const isPlain = safeText(text) === text && /^(?:[{[].*|[^\s"]+)$/.test(text)
  return (isPlain ? text : safeJson(JSON.stringify(text))) + more
}
