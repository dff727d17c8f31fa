// The commands of `slotcast ctl` for groups, their dead letters and single entries.

import { randomUUID } from 'node:crypto'
import { GroupServiceService as groups } from '../../gen/slotcast/v1/group_service.ts'
import { StreamServiceService as streams } from '../../gen/slotcast/v1/stream_service.ts'
import { AnyNode } from './any-node.ts'
import { type DeadLetter, deadLetterOf } from './dead-letter.ts'
import type { ControlCommand, ControlFlags } from './flags.ts'
import { refuse, show } from './output.ts'
import {
  entryFacts,
  groupFacts,
  printDeadLetter,
  printEntry,
  printGroup,
} from './print-delivery.ts'
import { shown } from './untrusted.ts'
import { parseCount } from './values.ts'

const LISTED = 20
const LISTED_MAX = 1000
/** Entries that one call of Browse or Redrive takes. */
const PAGE = 1000
/** A list ends early after so many bytes of payloads. */
const LISTED_BYTES_MAX = 32 * 1024 * 1024

export const DELIVERY_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  group,
  'dead-letters': deadLetters,
  entry,
  redrive,
}

function named([stream = '', name = '']: string[]): { key: Buffer; group: Buffer } {
  return { key: Buffer.from(stream), group: Buffer.from(name) }
}

async function group(flags: ControlFlags, names: string[]): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  const facts = groupFacts(await cluster.askLeader(groups.describe, named(names)))
  show(flags, facts, () => printGroup(facts))
}

async function entry(flags: ControlFlags, [stream = '', id = '']: string[]): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  const facts = entryFacts(await cluster.askLeader(streams.entry, { key: Buffer.from(stream), id }))
  show(flags, facts, () => printEntry(facts))
}

async function deadLetters(flags: ControlFlags, names: string[]): Promise<void> {
  const count = flags.count === undefined ? LISTED : parseCount('--count', flags.count)
  if (count > LISTED_MAX) refuse(`--count is at most ${LISTED_MAX}; go on with --after`)
  const cluster = await AnyNode.at(flags.address)
  const { settings } = await cluster.askLeader(groups.describe, named(names))
  const key = settings?.deadLetterKey ?? refuse('this group has no dead-letter stream')
  const found: DeadLetter[] = []
  let bytes = 0
  let after: string | null = null
  for await (const letter of lettersIn(cluster, key, flags.after ?? '')) {
    // Several groups may share a dead-letter stream.
    if (letter.stream !== names[0] || letter.group !== names[1]) continue
    if (found.length === count || bytes > LISTED_BYTES_MAX) {
      after = found.at(-1)?.id ?? null
      break
    }
    found.push(letter)
    for (const { name, value } of letter.fields) bytes += name.length + value.length
  }
  show(flags, { key, deadLetters: found, after }, () =>
    [
      ...found.map(printDeadLetter),
      ...(found.length === 0 ? [`There are no dead letters of this group in ${shown(key)}.`] : []),
      ...(after === null ? [] : [`There are more: add --after ${after}`]),
    ].join('\n'),
  )
}

async function* lettersIn(cluster: AnyNode, key: Buffer, after: string): AsyncIterable<DeadLetter> {
  let pageToken = ''
  do {
    const request = { key, after, pageToken, pageSize: PAGE, filters: [] }
    const page = await cluster.askLeader(streams.browse, request)
    for (const entry of page.entries) {
      const letter = deadLetterOf(entry)
      if (letter !== null) yield letter
    }
    pageToken = page.nextPageToken
  } while (pageToken !== '')
}

async function redrive(flags: ControlFlags, names: string[]): Promise<void> {
  const count = flags.count === undefined ? Infinity : parseCount('--count', flags.count)
  const cluster = await AnyNode.at(flags.address)
  const dead = async () => Number((await cluster.askLeader(groups.describe, named(names))).dead)
  // Entries that fail again meanwhile must not keep it going.
  const before = await dead()
  const wanted = Math.min(count, before)
  // A call may find only the letters of other groups. The next one searches on behind them.
  let missesLeft = Math.ceil(before / PAGE)
  const producerId = randomUUID()
  let redriven = 0
  for (let sequence = 1n; redriven < wanted; sequence += 1n) {
    // With the mark, a call that is repeated after a change of leader moves nothing more.
    const producer = { producerId, epoch: 1, sequence }
    const request = { ...named(names), count: Math.min(wanted - redriven, PAGE), producer }
    const moved = Number((await cluster.askLeader(groups.redrive, request)).redriven)
    if (moved === 0 && missesLeft === 0) break
    if (moved === 0) missesLeft -= 1
    redriven += moved
  }
  const left = await dead()
  show(
    flags,
    { redriven, left },
    () => `Redriven: ${redriven}. Left in the dead-letter stream: ${left}.`,
  )
}
