// The commands of `slotcast ctl` for groups, their pending entries and dead letters and single entries.

import { missingNames } from '../../../api/partial.ts'
import { type Part, type Parts, sumOf } from '../../../api/parts.ts'
import { PASSED_OVER } from '../../../api/retries.ts'
import { entryIn, splitEntry } from '../../../base/partitions.ts'
import { AdminServiceService as admin } from '../../../gen/slotcast/v1/admin_service.ts'
import { GroupServiceService as groups } from '../../../gen/slotcast/v1/group_service.ts'
import { StreamServiceService as streams } from '../../../gen/slotcast/v1/stream_service.ts'
import type { AnyNode } from '../any-node.ts'
import { call, isNotServed } from '../calls.ts'
import { type DeadLetter, deadLetterOf } from '../dead-letter.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { isWorkers, runningTimes, WORKERS } from '../job-calls.ts'
import { type Names, withNames, withParts } from '../keyed.ts'
import { refuse, show } from '../output/output.ts'
import {
  addGroupFacts,
  type EntryFacts,
  entryFacts,
  groupFacts,
  printDeadLetter,
  printEntry,
  printGroup,
} from '../output/print-delivery.ts'
import { pendingFacts, printPending } from '../output/print-queues.ts'
import { shown } from '../output/untrusted.ts'
import { markPartial, PARTIAL_MS, readPartly } from '../partial.ts'
import { idBefore, isId, parseEntry } from '../positions.ts'
import { nextMark } from '../producer.ts'
import { nameWord, parseName, shownName } from '../shell-words.ts'
import { parseCount, parseDuration } from '../values.ts'

const PENDING_LISTED = '100'
const PENDING_MAX = 10_000
const LISTED = 20
const LISTED_MAX = 1000
/** Entries that one call of Browse or Redrive takes. */
const PAGE = 1000
/** A list ends early after so many bytes of payloads. */
const LISTED_BYTES_MAX = 32 * 1024 * 1024
/** `entry` looks through so many dead letters, in each of so many groups. */
const SEARCHED_LETTERS_MAX = 5_000
const SEARCHED_GROUPS_MAX = 20

export const DELIVERY_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  group: ofGroup(showGroup),
  pending: ofGroup(pending),
  'dead-letters': (flags, args) =>
    withNames(flags, orWorkers(args, flags), (cluster, names) =>
      deadLetters(flags, cluster, names),
    ),
  entry,
  redrive: (flags, args) => ofGroup(redrive)(flags, orWorkers(args, flags)),
}

/** A queue of jobs needs no group. For another stream, the error names the command that lists its groups. */
function orWorkers([stream = '', group]: readonly string[], flags: ControlFlags): string[] {
  if (group !== undefined && flags.group !== undefined) refuse('give the group only once')
  return [stream, group ?? flags.group ?? WORKERS]
}

function ofGroup(
  work: (flags: ControlFlags, cluster: AnyNode, names: Names, parts: Parts) => Promise<void>,
): ControlCommand {
  return (flags, args) =>
    withParts(flags, args, (cluster, names, parts) => work(flags, cluster, names, parts))
}

export async function showGroup(
  flags: ControlFlags,
  cluster: AnyNode,
  { group }: Names,
  parts: Parts,
): Promise<void> {
  const all = await parts.each(({ key }) => cluster.requestLeader(groups.describe, { key, group }))
  const facts = all.map(groupFacts).reduce(addGroupFacts)
  show(flags, facts, () => printGroup(facts))
}

async function pending(
  flags: ControlFlags,
  cluster: AnyNode,
  names: Names,
  parts: Parts,
): Promise<void> {
  const { after, minIdle, consumer = '' } = flags
  const count = parseCount('--count', flags.count ?? PENDING_LISTED, PENDING_MAX)
  const request = {
    ...names,
    minIdle: minIdle === undefined ? undefined : parseDuration('--min-idle', minIdle, 'ms'),
    end: '+',
    count: BigInt(count + 1),
    consumer: parseName(consumer),
  }
  const found = await parts.merged(
    after === undefined ? after : parseEntry(after),
    async ({ key }, start) =>
      (await cluster.requestLeader(groups.pendingEntries, { ...request, key, start })).entries,
  )
  const entries = found.slice(0, count)
  const next = found.length > count ? (entries.at(-1)?.id ?? null) : null
  const isFiltered = after !== undefined || minIdle !== undefined || consumer !== ''
  const running = await runningTimes(
    cluster,
    parts,
    isWorkers(names.group) ? entries.map(({ id }) => id) : [],
  )
  const facts = entries.map(each => ({ ...pendingFacts(each), runningMs: running.get(each.id) }))
  show(flags, { entries: facts, next }, () =>
    [
      entries.length > 0
        ? printPending(entries, running)
        : `No ${isFiltered ? 'such ' : ''}entry is pending.`,
      ...(next === null ? [] : [`There are more: add --after ${next}`]),
    ].join('\n'),
  )
}

function entry(flags: ControlFlags, [stream = '', given = '']: string[]): Promise<void> {
  return withParts(flags, [stream], async (cluster, names, parts) => {
    const job = `${flags.invocation} job ${nameWord(names.key)} ${nameWord(Buffer.from(given))}`
    if (!isId(splitEntry(given).entry))
      refuse(`${shown(given)} is not an entry ID. For a job's id, use \`${job}\``)
    const { key, id, index } = parts.find(given)
    const facts = entryFacts(await cluster.requestLeader(streams.entry, { key, id }))
    const unknown = facts.groups.filter(({ outcome }) => outcome === 'unknown')
    for (const inGroup of unknown.slice(0, SEARCHED_GROUPS_MAX))
      await noteDeadLetter(cluster, key, facts.id, inGroup).catch((error: Error) => {
        // The dead letters are in another key, with its own rights and type.
        if (!isNotServed(error) && !error.message.includes('WRONGTYPE')) throw error
      })
    facts.id = entryIn(index, facts.id)
    show(flags, facts, () => printEntry(facts))
  })
}

/** Completes `inGroup` if the entry is among the group's dead letters. */
async function noteDeadLetter(
  cluster: AnyNode,
  key: Buffer,
  id: string,
  inGroup: EntryFacts['groups'][number],
): Promise<void> {
  const { group } = inGroup
  const { settings, dead } = await cluster.requestLeader(groups.describe, { key, group })
  if (dead === 0n || settings?.deadLetterKey === undefined) return
  // A letter is not older than its entry.
  const after =
    dead > SEARCHED_LETTERS_MAX ? idBefore('the entry ID', id.replace(/-.*/, ''), 0) : ''
  let [searched, bytes] = [0, 0]
  for await (const letter of lettersIn(cluster, settings.deadLetterKey, after)) {
    if (letter.originalId === id && letter.stream === `${key}` && letter.group === `${group}`) {
      const { deliveries, time: since, history } = letter
      Object.assign(inGroup, { outcome: 'dead-letter', deliveries, since, history })
      return
    }
    searched += 1
    for (const { value } of letter.fields) bytes += value.length
    if (searched === SEARCHED_LETTERS_MAX || bytes > LISTED_BYTES_MAX) return
  }
}

async function deadLetters(flags: ControlFlags, cluster: AnyNode, names: Names): Promise<void> {
  const count = flags.count === undefined ? LISTED : parseCount('--count', flags.count)
  if (count > LISTED_MAX) refuse(`--count is at most ${LISTED_MAX}; continue with --after`)
  const {
    parts,
    found: sources,
    missing,
  } = await readPartly(cluster, names.key, async (part, all) => {
    const request = { ...names, key: part.key }
    const { settings } = await cluster.requestLeader(groups.describe, request, PARTIAL_MS)
    const key = settings?.deadLetterKey ?? refuse('this group has no dead-letter stream')
    return { part, key, after: all.resumeIn(part, flags.after || undefined) }
  })
  const key = parts.count > 0 ? null : sources[0]?.key
  const found: DeadLetter[] = []
  let bytes = 0
  let after: string | null = null
  for await (const letter of lettersOfGroup(cluster, names, sources)) {
    if (found.length === count || bytes > LISTED_BYTES_MAX) {
      after = found.at(-1)?.id ?? null
      break
    }
    found.push(letter)
    for (const { name, value } of letter.fields) bytes += name.length + value.length
  }
  const partial = markPartial(missing)
  const ofJobs = found.length > 0 && (await runsJobs(cluster, names))
  show(flags, { key, deadLetters: found, after, missing: missingNames(missing) }, () =>
    [
      ...found.map(letter => printDeadLetter(letter, ofJobs)),
      ...(found.length === 0 && missing.length === 0
        ? [`There are no dead letters of this group in ${shownName(key ?? names.key)}.`]
        : []),
      ...(after === null ? [] : [`There are more: add --after ${after}`]),
      ...partial,
    ].join('\n'),
  )
}

/** Only the wording depends on it, so a node that does not tell is no reason to fail. */
function runsJobs({ address }: AnyNode, names: Names): Promise<boolean> {
  return call(address, admin.listGroups, { ...names, count: 1 }, PARTIAL_MS).then(
    ({ groups }) => groups[0]?.ofJobs === true,
    () => false,
  )
}

/** @param sources the dead-letter streams, with `after` as `Parts.resumeIn` returns it */
async function* lettersOfGroup(
  cluster: AnyNode,
  names: Names,
  sources: readonly { part: Part; key: Buffer; after: string | null }[],
): AsyncIterable<DeadLetter> {
  for (const { part, key, after } of sources) {
    if (after === null) continue
    for await (const letter of lettersIn(cluster, key, after)) {
      // Several groups may share a dead-letter stream.
      if (letter.stream !== `${part.key}` || letter.group !== `${names.group}`) continue
      yield {
        ...letter,
        stream: `${names.key}`,
        id: entryIn(part.index, letter.id),
        originalId: entryIn(part.index, letter.originalId),
      }
    }
  }
}

async function* lettersIn(cluster: AnyNode, key: Buffer, after: string): AsyncIterable<DeadLetter> {
  let pageToken = ''
  do {
    const request = { key, after, pageToken, pageSize: PAGE, filters: [] }
    const page = await cluster.requestLeader(streams.browse, request)
    for (const entry of page.entries) {
      const letter = deadLetterOf(entry)
      if (letter !== null) yield letter
    }
    pageToken = page.nextPageToken
  } while (pageToken !== '')
}

async function redrive(
  flags: ControlFlags,
  cluster: AnyNode,
  { group }: Names,
  parts: Parts,
): Promise<void> {
  const count = flags.count === undefined ? Infinity : parseCount('--count', flags.count)
  let [redriven, hasPassed] = [0, false]
  const step = async ({ key }: Part): Promise<number> => {
    const own = await redriveStream(cluster, { key, group }, count - redriven)
    redriven += own.redriven
    hasPassed ||= own.hasPassed
    return own.left
  }
  const left = sumOf(await (Number.isFinite(count) ? parts.inTurn(step) : parts.each(step)))
  show(
    flags,
    { redriven, left },
    () =>
      `Redriven: ${redriven}. Left in the dead-letter stream: ${left}.${hasPassed ? ` ${PASSED_OVER}` : ''}`,
  )
}

async function redriveStream(
  cluster: AnyNode,
  names: Names,
  count: number,
): Promise<{ redriven: number; left: number; hasPassed: boolean }> {
  const dead = async () => Number((await cluster.requestLeader(groups.describe, names)).dead)
  // Entries that fail again meanwhile must not keep it going.
  const before = await dead()
  const wanted = Math.min(count, before)
  // A call may find only the letters of other groups. The next one searches on behind them.
  let missesLeft = Math.ceil(before / PAGE)
  let redriven = 0
  while (redriven < wanted) {
    // With the mark, a call that is repeated after a change of leader moves nothing more.
    const producer = nextMark()
    const request = { ...names, count: Math.min(wanted - redriven, PAGE), producer }
    const moved = Number((await cluster.requestLeader(groups.redrive, request)).redriven)
    if (moved === 0 && missesLeft === 0) break
    if (moved === 0) missesLeft -= 1
    redriven += moved
  }
  return { redriven, left: await dead(), hasPassed: redriven < wanted }
}
