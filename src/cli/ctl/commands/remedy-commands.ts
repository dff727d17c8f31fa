// The commands of `slotcast ctl` that get a stuck group going. api/remedies.ts has the steps, as for the console.

import { onParts, type Parts, sumOf } from '../../../api/parts.ts'
import { Remedies, RemedyRefused } from '../../../api/remedies.ts'
import type { Outcome } from '../../../api/schemas/groups.ts'
import { NOT_UPGRADED } from '../../../base/error-texts.ts'
import { GroupServiceService as groups } from '../../../gen/slotcast/v1/group_service.ts'
import { JobServiceService as jobs } from '../../../gen/slotcast/v1/job_service.ts'
import type { AnyNode } from '../any-node.ts'
import { isoTime } from '../dead-letter.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { isWorkers } from '../job-calls.ts'
import { type Names, withNames, withParts } from '../keyed.ts'
import { textOfName } from '../on-queue.ts'
import { refuse, show } from '../output/output.ts'
import { safeText } from '../output/untrusted.ts'
import { idBefore, isId, isWord, parseEntry, parseId, timeAt } from '../positions.ts'
import { nextMark } from '../producer.ts'
import { runner } from '../runner.ts'
import { nameWord, parseName, shownName } from '../shell-words.ts'
import { asDuration, isOff, parseCount, parseMs } from '../values.ts'
import { showGroup } from './delivery-commands.ts'
import { storeSettings } from './job-commands.ts'

const NO_IDS = 'an entry ID names a place in only one partition, so give start, end or a time'

export const REMEDY_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  nack,
  reject,
  ack,
  claim,
  configure,
  seek,
}

function nack(flags: ControlFlags, args: string[]): Promise<void> {
  const ids = args.slice(2).map(parseEntry)
  const { consumer } = flags
  if (ids.length > 0 === (consumer !== undefined))
    refuse('nack needs either entry IDs or --consumer')
  const which = consumer === undefined ? { ids } : { consumer: parseName(consumer) }
  return apply(flags, args, which.consumer, remedies => remedies.release(which))
}

function reject(flags: ControlFlags, args: string[]): Promise<void> {
  const ids = args.slice(2).map(parseEntry)
  return apply(flags, args, undefined, remedies => remedies.setAside(ids, flags.reason))
}

function claim(flags: ControlFlags, args: string[]): Promise<void> {
  const to = parseName(args[2] ?? '')
  const ids = args.slice(3).map(parseEntry)
  const { from } = flags
  if (ids.length > 0 === (from !== undefined)) refuse('claim needs either entry IDs or --from')
  const which = from === undefined ? { ids } : { from: parseName(from) }
  return apply(flags, args, which.from, remedies => remedies.claim(to, which))
}

/** Repeats a remedy until it is through. @param owner the consumer whose entries it takes, if any */
function apply(
  flags: ControlFlags,
  args: string[],
  owner: Buffer | undefined,
  remedy: (remedies: Remedies) => Promise<Outcome>,
): Promise<void> {
  return withNames(flags, args, async (cluster, { key, group }) => {
    const remedies = new Remedies(runner(cluster), key, group)
    const round = () =>
      remedy(remedies).catch((error: unknown) => {
        throw error instanceof RemedyRefused ? refuse(safeText(error.message)) : error
      })
    const rounds = [await round()]
    if (owner !== undefined && rounds[0]?.done === 0) {
      const lists = await onParts(runner(cluster), key, parts =>
        parts.each(part => cluster.requestLeader(groups.listConsumers, { key: part.key, group })),
      )
      const consumers = lists.flatMap(list => list.consumers)
      if (!consumers.some(({ name }) => name.equals(owner)))
        refuse(`${shownName(group)} has no consumer ${shownName(owner)}`)
    }
    // A consumer that lives gets new entries meanwhile.
    for (let left = rounds[0]?.remaining ?? 0; left > 0;) {
      const next = await round()
      rounds.push(next)
      left = next.done === 0 ? 0 : Math.min(next.remaining, left - next.done)
    }
    report(flags, {
      done: rounds.reduce((sum, { done }) => sum + done, 0),
      remaining: rounds.at(-1)?.remaining ?? 0,
      madeManaged: rounds.some(({ madeManaged }) => madeManaged),
      text: rounds.map(({ text }) => text).join(' '),
    })
  })
}

/** Exit code 1 if no entry was found by its ID, which may be mistyped. */
function report(flags: ControlFlags, outcome: Outcome): void {
  show(flags, outcome, () => safeText(outcome.text))
  if (outcome.done === 0 && flags.consumer === undefined && flags.from === undefined)
    process.exitCode = 1
}

function ack(flags: ControlFlags, args: string[]): Promise<void> {
  const ids = [...new Set(args.slice(2).map(parseEntry))]
  return withParts(flags, args, async (cluster, { group }, parts) => {
    const counts = await parts.eachWith(ids, async ({ key }, own) => {
      const request = { key, group, ids: own, producer: nextMark() }
      const { acknowledged } = await cluster.requestLeader(groups.ack, request)
      // An acknowledgement does not tell that the group is missing.
      if (acknowledged === 0n) await cluster.requestLeader(groups.describe, { key, group })
      return Number(acknowledged)
    })
    const done = sumOf(counts)
    const text = done === 0 ? 'No such entry is pending.' : `Acknowledged ${done} of ${ids.length}.`
    report(flags, { done, remaining: 0, madeManaged: false, text })
  })
}

function configure(flags: ControlFlags, args: string[]): Promise<void> {
  const { lease, maxDeliveries: limit, pause, resume } = flags
  if (pause && resume) refuse('--pause and --resume cannot be combined')
  const options: string[] = []
  if (lease !== undefined)
    options.push('LEASE', `${isOff(lease) ? 0 : Math.ceil(parseMs('--lease', lease, 'ms'))}`)
  if (limit !== undefined)
    options.push('MAXDELIVERIES', `${isOff(limit) ? 0 : parseCount('--max-deliveries', limit)}`)
  if (pause || resume) options.push('PAUSE', pause ? '-1' : '0')
  if (options.length === 0)
    refuse('configure needs one of --lease, --max-deliveries, --pause and --resume')
  return withParts(flags, args, async (cluster, names, parts) => {
    const set = (...mark: string[]): Promise<unknown> =>
      parts.each(({ key }) =>
        runner(cluster)(['XGROUP', 'CFGSET', key, names.group, ...mark, ...options]),
      )
    if (parts.count > 0 && isWorkers(names.group))
      await storeSettings({ flags, cluster, queue: `${names.key}` })
    // Without PIN the next worker that starts would put its defaults back.
    else if (parts.count > 0 || isWorkers(names.group))
      await set('PIN').catch(error => (lacksPins(error) ? set() : Promise.reject(error)))
    else await set()
    await showGroup(flags, cluster, names, parts)
  })
}

/** Whether the cluster's version, or the node's build, is too old for PIN. */
function lacksPins({ message }: Error): boolean {
  return NOT_UPGRADED.matches(message) || message.includes("option 'PIN'")
}

function seek(flags: ControlFlags, args: string[]): Promise<void> {
  const [, , place = ''] = args
  if (place.includes('@')) refuse(`seek moves all partitions: ${NO_IDS}`)
  const now = Date.now()
  // A position in the future would silently skip the entries that are added until then.
  const isEnd = isWord(place, 'end') || (!isId(place) && timeAt('seek', place, now) > now)
  const id = isEnd ? '$' : isId(place) ? place : idBefore('seek', place, now)
  return withParts(flags, args, async (cluster, names, parts) => {
    if (parts.count > 0) return seekQueue(flags, cluster, names, parts, place)
    const position = async () => {
      const all = await cluster.requestLeader(groups.listGroups, names)
      return all.groups.find(({ name }) => name.equals(names.group))?.lastDeliveredId
    }
    const before = await position()
    await cluster.requestLeader(groups.setId, { ...names, id, producer: nextMark() })
    const after = id === '$' ? await position() : parseId(id)
    const undo = `${flags.invocation} seek ${nameWord(names.key)} ${nameWord(names.group)} ${before}`
    show(
      flags,
      { position: after, before },
      () => `The group continues after ${after}. \`${undo}\` undoes this.`,
    )
  })
}

async function seekQueue(
  flags: ControlFlags,
  cluster: AnyNode,
  names: Names,
  parts: Parts,
  place: string,
): Promise<void> {
  if (isWord(place, 'end')) {
    await parts.each(({ key }) =>
      cluster.requestLeader(groups.setId, { ...names, key, id: '$', producer: nextMark() }),
    )
    return show(
      flags,
      { time: null, created: false },
      () => 'The group continues after the last entry of each partition.',
    )
  }
  if (isId(place) && place.includes('-')) parts.requirePlain(NO_IDS)
  const time = timeAt('seek', place, Date.now())
  const lists = await parts.each(({ key }) => cluster.requestLeader(groups.listGroups, { key }))
  const created = !lists.some(list => list.groups.some(({ name }) => name.equals(names.group)))
  await cluster.request(jobs.seek, {
    queue: `${names.key}`,
    group: textOfName(names.group),
    time: asDuration(time),
  })
  const subject = created ? `Created the group ${shownName(names.group)}. It` : 'The group'
  show(
    flags,
    { time, created },
    () => `${subject} gets the kept entries from ${time === 0 ? 'the start' : isoTime(time)} on.`,
  )
}
