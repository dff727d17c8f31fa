// Searches the stored logs for commands, so that a restore can stop before one.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import { queueOfKey } from '../../base/partitions.ts'
import { payloadCount, payloadNow } from '../../base/payload.ts'
import { visitCommands } from '../../base/payload-commands.ts'
import { spellName } from '../../base/readable.ts'
import { META_SHARD, type Ms, type ShardId } from '../../base/types.ts'
import { type CommandSpec, isError } from '../../machine/command.ts'
import { COMMANDS, CommandTable } from '../../machine/commands/table.ts'
import type { Glob } from '../../machine/glob.ts'
import { keysOf } from '../../machine/keys-of.ts'
import { runScript } from '../../machine/scripts/commands/scripts.ts'
import { askedCommand, askedWords } from '../../machine/scripts/script-run.ts'
import { backlogNameOf } from '../../machine/stream/tenants/names.ts'
import { entriesIn } from '../../replica/backups/log-bytes.ts'
import { asDamage, type Catalog, Damage } from '../store/catalog.ts'
import { inOrder } from '../store/in-order.ts'
import { type CommandId, commandIdText } from './commands.ts'
import { Deletions, SKEW_MS, type Step, stepOf } from './deletions.ts'

const WORDS_SHOWN = 8
const CHARACTERS_SHOWN = 48
/** The entries of a point can be a little later than its time: the ends are read after it, and clocks differ. */
const LATE_MS: Ms = 60_000
/** Far more than a deletion sends within `SKEW_MS`. */
const SWEEPS_MAX = 100_000

/** Without the commands that only leaders propose. */
const clientTable = new CommandTable(COMMANDS)

export type Search = {
  readonly since: Ms
  readonly until: Ms
  /** In lower case, such as `xgroup` or `xgroup|destroy`. None: any command. */
  readonly commands: readonly string[]
  /** One of the command's keys must match, or the queue of its partition or backlog. Null: any key. */
  readonly key: Pick<Glob, 'matches'> | null
  readonly limit: number
}

export type Found = CommandId & {
  readonly time: Ms
  readonly database: Database
  /** In lower case. */
  readonly name: string
  /** As latin1 text. In a transaction: those of all its commands that match. */
  readonly keys: string[]
  /** Its first words, safe for a terminal. */
  readonly text: string
  readonly step: Step | null
}

export type Findings = {
  /** The newest ones, in the order of time. */
  readonly found: readonly Found[]
  readonly hasMore: boolean
  /** The time of the newest point; null: none can be read. */
  readonly newest: Ms | null
  /** What could not be searched. */
  readonly unread: readonly string[]
}

export function isCommandName(name: string): boolean {
  const all = COMMANDS.flatMap(spec => [spec, ...(spec.subcommands?.values() ?? [])])
  return all.some(
    spec => isNamed(spec, name) && (spec.apply !== undefined || spec.group === 'scripting'),
  )
}

function isNamed(spec: CommandSpec, name: string): boolean {
  // Whoever looks for a deleted queue need not know that it had partitions.
  if (spec.name === 'xjob|drop' && (name === 'del' || name === 'unlink')) return true
  // These do the work of XCFGSET for queues, and so may have deleted finished jobs.
  if (name === 'xcfgset' && ['xjob|define', 'xjob|join'].includes(spec.name)) return true
  if (name === 'xadd' && spec.name === 'xaddmany') return true
  return spec.name === name || spec.name.startsWith(`${name}|`)
}

const byTime = (a: Found, b: Found): number =>
  a.time - b.time || a.shard - b.shard || a.index - b.index || a.position - b.position

/** The deletion of a partitioned queue shows without its sweeps, which would crowd out its beginning. */
export async function find(catalog: Catalog, search: Search): Promise<Findings> {
  const { sweeps, ...findings } = await scan(catalog, search, (await catalog.extent()).newest)
  const deletions = new Deletions(findings.found)
  const all = [...findings.found, ...sweeps.filter(each => deletions.firstOf(each) === null)]
  const hasMore = findings.hasMore || all.length > search.limit
  return { ...findings, found: all.sort(byTime).slice(-search.limit), hasMore }
}

/** The early sweeps of the deletion that `begin` has begun, up to the point `newest`. */
export async function sweepsOf(
  catalog: Catalog,
  begin: CommandId & Pick<Found, 'time' | 'step'>,
  newest: number,
): Promise<Found[]> {
  const search = {
    // With the end of any earlier deletion whose sweeps are near.
    since: begin.time - 2 * SKEW_MS,
    until: begin.time + SKEW_MS,
    commands: ['unlink'],
    key: { matches: (key: string): boolean => key === begin.step?.queue },
    limit: SWEEPS_MAX,
  }
  const { found, sweeps } = await scan(catalog, search, newest)
  const deletions = new Deletions(found)
  const first = found.find(each => commandIdText(each) === commandIdText(begin))
  return sweeps.filter(each => each.shard !== begin.shard && deletions.firstOf(each) === first)
}

async function scan(
  catalog: Catalog,
  search: Search,
  newest: number,
): Promise<Findings & { readonly sweeps: readonly Found[] }> {
  const [oldest = newest] = await catalog.numbersIn('points/')
  const unread = new Set<string>()
  let found: Found[] = []
  let sweeps: Found[] = []
  let hasMore = false
  let reach: Ms | null = null
  const trim = (): void => {
    for (const each of found) if (each.step?.kind === 'sweep') sweeps.push(each)
    sweeps = sweeps.sort(byTime).slice(-search.limit - 1)
    found = found.filter(each => each.step?.kind !== 'sweep').sort(byTime)
    hasMore ||= found.length > search.limit
    found = found.slice(-search.limit)
  }
  for await (const point of catalog.points(newest, oldest, -1)) {
    if (point instanceof Damage) {
      unread.add(point.message)
      continue
    }
    reach ??= point.time
    const from = hasMore ? (found[0] as Found).time : search.since
    if (point.time < from - LATE_MS) break
    if (point.gap !== null && point.time >= search.since) unread.add(`a gap, because ${point.gap}`)
    const shards = point.shards.filter(({ shard, section }) => shard !== META_SHARD && section)
    const read = async ({ shard, section }: (typeof shards)[number]) => {
      const bytes = section && (await catalog.entries(point, section).catch(asDamage))
      return { shard, first: section?.first ?? 0, bytes }
    }
    for await (const { shard, first, bytes } of inOrder(shards, 4, read)) {
      if (bytes instanceof Damage) unread.add(bytes.message)
      else if (bytes !== null)
        for (const each of matchesIn(shard, first, bytes, search)) found.push(each)
      trim()
    }
  }
  return { found, sweeps, hasMore, newest: reach, unread: [...unread].slice(0, search.limit) }
}

function matchesIn(shard: ShardId, first: number, bytes: Buffer, search: Search): Found[] {
  const found: Found[] = []
  for (const { index, payload } of entriesIn(bytes, first)) {
    const time = payload === null ? -1 : Math.floor(payloadNow(payload))
    if (payload === null || time < search.since || time > search.until) continue
    visitCommands(payload, payloadCount(payload), (argv, position, isInTransaction) => {
      const last = found.at(-1)
      const spec = matchingSpec(argv, search)
      if (spec === null) return
      const asked = askedWords(argv)
      const keys = keysOf(spec, asked)
        .map(word => asked.latin1(word))
        .filter(key => isSought(key, search))
      if (last?.index === index && last.position === position) {
        for (const key of keys) last.keys.push(key)
        return
      }
      const text = `${textOf(asked)}${isInTransaction ? ' (in a transaction)' : ''}`
      found.push({
        shard,
        index,
        position,
        time,
        database: argv.database,
        name: spec.name,
        keys,
        text,
        step: stepOf(argv),
      })
    })
  }
  return found
}

function isSought(name: string, { key }: Search): boolean {
  if (key === null || key.matches(name)) return true
  const queue = queueOfKey(name) ?? backlogNameOf(name)?.queue ?? null
  return queue !== null && key.matches(queue)
}

function matchingSpec(argv: Argv, search: Search): CommandSpec | null {
  const { commands, key } = search
  const isScript = argv.is(0, runScript.name.toUpperCase())
  const spec = isScript ? askedCommand(argv) : clientTable.find(argv)
  if (isError(spec) || !(isScript || spec.apply !== undefined)) return null
  if (commands.length > 0 && !commands.some(name => isNamed(spec, name))) return null
  // These change keys without naming them.
  if (key === null || ['flushall', 'flushdb', 'swapdb'].includes(spec.name)) return spec
  const asked = askedWords(argv)
  return keysOf(spec, asked).some(word => isSought(asked.latin1(word), search)) ? spec : null
}

function textOf(argv: Argv): string {
  const words = Array.from({ length: Math.min(argv.count, WORDS_SHOWN) }, (_, i) =>
    i === 0 ? argv.upper(0) : spellName(argv.bytes(i), CHARACTERS_SHOWN),
  )
  return `${words.join(' ')}${argv.count > WORDS_SHOWN ? ' …' : ''}`
}
