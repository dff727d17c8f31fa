// What would hinder a migration apart from the keys: the source's version, rights, settings, users and commands.

import { LEVELS, SERVER_ALIAS_LEVEL } from '../../base/level.ts'
import { counted, escapeHidden, spellAge, spellBytes } from '../../base/readable.ts'
import { CANNOT_CLOSE, flawsOfClosing, STOP_WRITERS } from '../cutover/closing.ts'
import type { Inventory } from '../inventory.ts'
import { lacksCommand } from '../known-commands.ts'
import { flawsOfUsers, listUsers } from '../users.ts'
import { absentKey, denialOf, denialOfPsync, optional, versionBelow } from './probes.ts'
import { itemsOf } from './reply-parser.ts'
import type { RespClient } from './resp-client.ts'
import type { Primary, Source } from './source.ts'

const VERSION_MIN = '6.2.0'
/** With less, a short break of the link makes the copy begin again. */
const BACKLOG_BYTES_MIN = 64 * 1024 * 1024
const CLOCK_SKEW_MS_MAX = 1_000
const IMPORT = 'export an RDB file, and use `migrate import`'
/** Commands that applications do not send, or do well without. */
const OPERATIONAL =
  /^(client\|(capa|import-source)|cluster|commandlog|host_|hotkeys|lolwut|migrate|module|pfdebug|pfselftest|post|script\|debug|sentinel|trimslots)(\||$)/
/** Those of `verify`. `#` is a key. */
const READS =
  `SCAN 0, TYPE #, EXISTS #, PTTL #, PEXPIRETIME #, GET #, LLEN #, LRANGE # 0 0, SCARD #, SSCAN # 0, HLEN #,
  HSCAN # 0, HPEXPIRETIME # FIELDS 1 f, ZCARD #, ZRANGE # 0 0, XRANGE # - +, XREVRANGE # + -, XPENDING # g,
  XINFO STREAM #, XINFO GROUPS #, XINFO CONSUMERS # g`.split(/,\s+/)

export type CutoverIntent = {
  /** As the flags of `cutover`. */
  readonly writersStopped?: boolean
  readonly users?: boolean
  /** What can be put right while the source is followed is no refusal. */
  readonly onlyWarnsOfCutover?: boolean
}

/** What keeps `follow` from copying this primary. It leaves the connection in an unknown state. */
export async function checkReplication(client: RespClient, inventory: Inventory): Promise<void> {
  const refuse = (text: string, detail: string, remedy: string): void =>
    inventory.refuse(text, `${client.address}: ${detail}`, () => text, remedy)
  const old = await versionBelow(client, VERSION_MIN)
  if (old !== null)
    return refuse(
      `\`follow\` needs Redis ${VERSION_MIN} or later`,
      `Redis ${old}`,
      `upgrade it, or ${IMPORT}`,
    )
  if ((await settingOf(client, 'lua-replicate-commands')) === 'no')
    refuse(
      'the source sends scripts to its replicas, and not their writes',
      'lua-replicate-commands no',
      'set that to yes',
    )
  const denial = (await denialOf(client, ['REPLCONF'])) ?? (await denialOfPsync(client))
  if (denial !== null)
    refuse(
      'the source refuses PSYNC or REPLCONF, which `follow` needs',
      denial,
      `allow +psync +replconf, or ${IMPORT}`,
    )
}

/** Empty if the server does not tell. */
export async function settingOf(client: RespClient, name: string): Promise<string> {
  return `${itemsOf(await optional(client.call('CONFIG', 'GET', name)))[1] ?? ''}`
}

export async function checkSettings(client: RespClient, inventory: Inventory): Promise<void> {
  const warn = (text: string): void => inventory.warn(`${client.address} ${escapeHidden(text)}`)
  const { hasSlots, level = LEVELS.max } = inventory.options
  const info = await client.info('default')
  const policy = info.get('maxmemory_policy') ?? 'noeviction'
  if (policy !== 'noeviction' && info.get('maxmemory') !== '0')
    warn(`evicts keys (${policy}). Slotcast never does: when it is full, it refuses writes`)
  const backlog = Number(info.get('repl_backlog_size'))
  if (backlog < BACKLOG_BYTES_MIN)
    warn(
      `has a backlog of ${spellBytes(backlog)}, so \`follow\` may have to copy again after a short break: CONFIG SET repl-backlog-size 64mb`,
    )
  if (hasSlots && info.get('cluster_enabled') !== '1')
    warn(
      'has no slots, but the target has: a command with keys in several slots stops `follow`, and gets CROSSSLOT later',
    )
  if (level < SERVER_ALIAS_LEVEL && info.has('valkey_version'))
    warn(
      `is Valkey: scripts that use its global \`server\` fail until the target has cluster version ${SERVER_ALIAS_LEVEL}`,
    )
  const events = await settingOf(client, 'notify-keyspace-events')
  if (events !== '') warn(`has notify-keyspace-events ${events}, and settings are not migrated`)
  const before = Date.now()
  const [seconds, micros] = itemsOf(await optional(client.call('TIME')))
  const time = Number(`${seconds}`) * 1000 + Number(`${micros}`) / 1000
  const skew = Math.max(before - time, time - Date.now())
  if (skew >= CLOCK_SKEW_MS_MAX)
    warn(`has a clock that is ${spellAge(skew)} from this machine's, which shifts every expiry`)
}

/**
 * What would fail in `verify` or `cutover`, or after it.
 *
 * @param unreadable why keys could not be read so far
 */
export async function checkCutover(
  source: Source,
  primaries: readonly Primary[],
  inventory: Inventory,
  intent: CutoverIntent,
  unreadable: readonly string[],
): Promise<void> {
  const report = (
    text: string,
    items: readonly string[],
    remedy: string,
    refuses = !intent.onlyWarnsOfCutover,
  ): void => {
    if (refuses) for (const item of items) inventory.refuse(text, item, () => text, remedy)
    else if (items.length > 0)
      inventory.warn([text, ...items].join('\n    ').concat(`\n  To continue, ${remedy}.`))
  }
  const denied = [...unreadable]
  for (const primary of primaries)
    for (const line of await source.at(primary.address, client => deniedReads(client, primary)))
      denied.push(line)
  report('the source forbids reads that `verify` needs', denied, 'allow +@read +select ~*')
  const { readDenial } = inventory.options
  if (readDenial)
    report('the target forbids reads that `verify` needs', [readDenial], 'allow its user +@read ~*')
  if (!intent.writersStopped)
    report(CANNOT_CLOSE, await flawsOfClosing(source, primaries), STOP_WRITERS)
  const users = await optional(source.at(primaries[0]?.address ?? '', listUsers))
  const unlisted = intent.users ? ['the source refuses ACL LIST'] : []
  report(
    '`cutover --users` cannot copy all users',
    users === null ? unlisted : flawsOfUsers(users),
    'change their rules at the source, or create the users yourself',
    intent.users === true,
  )
  report(
    LACKING,
    await lackingCommands(source, primaries),
    'change the programs that send them; CONFIG RESETSTAT makes the source forget old calls',
  )
}

/** Without these, `cutover` goes on with a warning. */
export async function checkClientCommands(client: RespClient, inventory: Inventory): Promise<void> {
  for (const line of ['CLIENT PAUSE probe', 'CLIENT LIST TYPE probe', 'CLIENT KILL TYPE probe']) {
    const denial = await denialOf(client, line.split(' '))
    if (denial !== null)
      return inventory.warn(
        `${client.address} forbids CLIENT (${denial}), so at the cut-over a worker may drop a job that it has just popped`,
      )
  }
}

async function deniedReads(client: RespClient, primary: Primary): Promise<string[]> {
  const key = absentKey(primary)
  const names = new Set<string>()
  for (const line of READS) {
    const args = line.replace('#', key).split(' ')
    // Older servers lack some of them, and the user need not have this key.
    if (/^NOPERM.* command/.test((await denialOf(client, args)) ?? '')) names.add(args[0] as string)
  }
  return names.size === 0 ? [] : [`${client.address}: ${[...names].join(', ')}`]
}

export const LACKING = 'the source has run commands that Slotcast lacks'

/** Each with its number of calls. Replicas count too, since applications may read there. */
export async function lackingCommands(
  source: Source,
  primaries: readonly Primary[],
): Promise<string[]> {
  const statsOf = (address: string) =>
    optional(source.at(address, client => client.info('commandstats')))
  const all = await Promise.all(
    primaries.flatMap(({ address, replicas }) => [
      statsOf(address),
      ...replicas.map(each => statsOf(each).catch(() => null)),
    ]),
  )
  const calls = new Map<string, number>()
  for (const [field, value] of all.flatMap(stats => [...(stats ?? [])])) {
    const name = field.replace(/^cmdstat_/, '').toLowerCase()
    const count = Number(/^calls=(\d+)/.exec(value)?.[1])
    if (count > 0 && lacksCommand(name) && !OPERATIONAL.test(name))
      calls.set(name, (calls.get(name) ?? 0) + count)
  }
  return [...calls].map(
    ([name, count]) =>
      `${escapeHidden(name).toUpperCase().replace('|', ' ')} (${counted(count, 'call')})`,
  )
}
