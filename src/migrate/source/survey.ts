// Learns by ordinary reads what would come along from a running source, and what would hinder following it.

import { limits } from '../../base/limits.ts'
import { counted, escapeHidden, spellAge, spellBytes, spellKey } from '../../base/readable.ts'
import { absentCommand } from '../../broker/acl/absent-commands.ts'
import { NODE_COMMANDS } from '../../broker/commands/table.ts'
import { COMMANDS } from '../../machine/commands/table.ts'
import { VALUE_TYPES } from '../../machine/keys/value.ts'
import type { OnProgress } from '../import/survey.ts'
import { Inventory, type InventoryOptions } from '../inventory.ts'
import { Libraries } from '../libraries.ts'
import { fieldsOf, itemsOf, ReplyError } from './reply-parser.ts'
import type { RespClient } from './resp-client.ts'
import { keyCounts, scanKeys } from './scan.ts'
import { asOperational, type Source } from './source.ts'

/** With less, a short break of the link makes the copy begin again. */
const BACKLOG_BYTES_MIN = 64 * 1024 * 1024
const CLOCK_SKEW_MS_MAX = 1_000
const KNOWN = new Set([...COMMANDS, ...NODE_COMMANDS].map(({ name }) => name.toLowerCase()))
/** Commands that operators and other servers send, and applications do not. */
const OPERATIONAL =
  /^(cluster|commandlog|hotkeys|lolwut|migrate|module|pfdebug|pfselftest|sentinel|trimslots)(\||$)/

/** @throws OperationalError */
export async function surveySource(
  source: Source,
  options: InventoryOptions,
  onProgress: OnProgress = () => {},
): Promise<Inventory> {
  const inventory = new Inventory(options)
  const libraries = new Libraries(inventory)
  const lacking = new Map<string, number>()
  const { primaries } = await source.discover()
  for (const [i, { address }] of primaries.entries()) {
    const client = await source.connect(address)
    try {
      await checkSettings(client, inventory)
      await countLackingCommands(client, lacking)
      const listed = await optional(client.call('FUNCTION', 'LIST', 'WITHCODE'))
      for (const library of itemsOf(listed))
        libraries.add(fieldsOf(library).get('library_code') as Buffer)
      await surveyKeys(client, inventory, done =>
        onProgress('checking', (i + done) / primaries.length),
      )
    } catch (error) {
      throw asOperational(address, error)
    } finally {
      client.close()
    }
  }
  for (const [name, calls] of lacking)
    inventory.refuse(
      'commands',
      `${escapeHidden(name).toUpperCase().replace('|', ' ')} (${counted(calls, 'call')})`,
      () => 'the source has run commands that Slotcast lacks',
      'change the programs that send them; CONFIG RESETSTAT makes the source forget old calls',
    )
  return inventory
}

/** Null if the server lacks the command or forbids it, as hosted services do. */
async function optional<T>(reply: Promise<T>): Promise<T | null> {
  try {
    return await reply
  } catch (error) {
    if (error instanceof ReplyError) return null
    throw error
  }
}

async function checkSettings(client: RespClient, inventory: Inventory): Promise<void> {
  const warn = (text: string): void => inventory.warn(`${client.address} ${escapeHidden(text)}`)
  const info = await client.info('default')
  const policy = info.get('maxmemory_policy') ?? 'noeviction'
  if (policy !== 'noeviction' && info.get('maxmemory') !== '0')
    warn(`evicts keys (${policy}). Slotcast never does: when it is full, it refuses writes`)
  const backlog = Number(info.get('repl_backlog_size'))
  if (backlog < BACKLOG_BYTES_MIN)
    warn(
      `has a backlog of ${spellBytes(backlog)}, so \`follow\` may have to copy again after a short break: CONFIG SET repl-backlog-size 64mb`,
    )
  if (itemsOf(await optional(client.call('COMMAND', 'INFO', 'PSYNC')))[0] === null)
    warn('has no PSYNC, which `follow` needs: export an RDB file, and use `migrate import`')
  const before = Date.now()
  const [seconds, micros] = itemsOf(await optional(client.call('TIME')))
  const time = Number(`${seconds}`) * 1000 + Number(`${micros}`) / 1000
  const skew = Math.max(before - time, time - Date.now())
  if (skew >= CLOCK_SKEW_MS_MAX)
    warn(`has a clock that is ${spellAge(skew)} from this machine's, which shifts every expiry`)
}

async function countLackingCommands(client: RespClient, calls: Map<string, number>): Promise<void> {
  for (const [field, value] of (await optional(client.info('commandstats'))) ?? []) {
    const name = field.replace(/^cmdstat_/, '').toLowerCase()
    const [top = ''] = name.split('|')
    const isKnown = KNOWN.has(top) && absentCommand(name) === null
    const count = Number(/^calls=(\d+)/.exec(value)?.[1])
    if (!isKnown && count > 0 && !OPERATIONAL.test(name))
      calls.set(name, (calls.get(name) ?? 0) + count)
  }
}

async function surveyKeys(
  client: RespClient,
  inventory: Inventory,
  onProgress: (done: number) => void,
): Promise<void> {
  const counts = await keyCounts(client)
  const total = [...counts.values()].reduce((sum, count) => sum + count, 0)
  let seen = 0
  for (const database of counts.keys()) {
    if (database !== 0) await client.call('SELECT', database)
    for await (const keys of scanKeys(client)) {
      const admitted = keys.filter(key => inventory.admits(database, key, 0))
      await Promise.all(admitted.map(key => surveyKey(client, inventory, database, key)))
      await findMerged(client, inventory, database, admitted, counts.keys())
      seen += keys.length
      onProgress(Math.min(1, seen / total))
    }
  }
}

async function surveyKey(
  client: RespClient,
  inventory: Inventory,
  database: number,
  key: Buffer,
): Promise<void> {
  const [type, usage] = await Promise.all([
    client.call('TYPE', key).catch(ignoreRedirect),
    optional(client.call('MEMORY', 'USAGE', key)),
  ])
  if (type === 'none') return
  if (!(VALUE_TYPES as readonly unknown[]).includes(type))
    return inventory.refuseType(key, escapeHidden(`${type}`))
  const mayBeOversized =
    type === 'string' && (usage === null || Number(usage) > limits.valueBytesMax)
  const length = mayBeOversized ? Number(await optional(client.call('STRLEN', key))) : 0
  if (length > limits.valueBytesMax) inventory.refuseOversized(key, length)
  else inventory.add(database, key, `${type}`, Number(usage ?? length))
}

/** A key whose slot is moving is counted at the other primary, or not at all. */
function ignoreRedirect(error: unknown): string {
  if (error instanceof ReplyError && /^(MOVED|ASK) /.test(error.message)) return 'none'
  throw error
}

/** Refuses those of `keys` that an earlier database with the same target has too. */
async function findMerged(
  client: RespClient,
  inventory: Inventory,
  database: number,
  keys: readonly Buffer[],
  databases: Iterable<number>,
): Promise<void> {
  const { selection } = inventory.options
  for (const other of databases) {
    if (other >= database || selection.databaseOf(other) !== selection.databaseOf(database))
      continue
    const [, ...found] = await Promise.all([
      client.call('SELECT', other),
      ...keys.map(key => client.call('EXISTS', key)),
      client.call('SELECT', database),
    ])
    for (const key of keys.filter((_, i) => found[i] === 1))
      inventory.refuse(
        `repeated ${other} ${database}`,
        spellKey(key),
        (count, has) =>
          `${count} of database ${database} ${has} the same name in database ${other}`,
        'leave the keys out with --skip-keys, or keep the databases apart',
      )
  }
}
