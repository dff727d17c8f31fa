// Learns by ordinary reads what would come along from a running source, and what would hinder following it.

import { escapeHidden, spellKey } from '../../base/readable.ts'
import { VALUE_TYPES } from '../../machine/keys/value.ts'
import type { OnProgress } from '../import/survey.ts'
import { Inventory, type InventoryOptions } from '../inventory.ts'
import { Libraries } from '../libraries.ts'
import { isDenial, optional } from './probes.ts'
import { fieldsOf, itemsOf, ReplyError } from './reply-parser.ts'
import type { RespClient } from './resp-client.ts'
import { keyCounts, scanKeys } from './scan.ts'
import {
  type CutoverIntent,
  checkClientCommands,
  checkCutover,
  checkReplication,
  checkSettings,
  settingOf,
} from './server-checks.ts'
import { asOperational, type Source } from './source.ts'
import { measureValue, readElements, type ValueSize } from './value-size.ts'

/** @throws OperationalError */
export async function surveySource(
  source: Source,
  options: InventoryOptions & CutoverIntent,
  onProgress: OnProgress = () => {},
): Promise<Inventory> {
  const inventory = new Inventory(options)
  const libraries = new Libraries(inventory)
  const unreadable: string[] = []
  const { primaries } = await source.discover()
  for (const [i, { address }] of primaries.entries()) {
    const show = (done: number): void => onProgress('checking', (i + done) / primaries.length)
    try {
      await source.at(address, client => checkReplication(client, inventory))
      await source.at(address, client => checkSettings(client, inventory))
      if (!options.writersStopped)
        await source.at(address, client => checkClientCommands(client, inventory))
      for (const code of await source.at(address, client => codesOf(client, inventory)))
        libraries.add(code)
      await source.at(address, client => surveyKeys(client, inventory, show))
    } catch (error) {
      if (!(error instanceof ReplyError) || !isDenial(error.message))
        throw asOperational(address, error)
      unreadable.push(`${address}: ${escapeHidden(error.message)}`)
    }
  }
  await checkCutover(source, primaries, inventory, options, unreadable)
  inventory.warnOfEmptyDatabases()
  if (inventory.inOtherDatabases > 0 && !options.writersStopped)
    inventory.warn(
      'after `cutover`, the source also refuses writes to the databases that --only-db leaves out',
    )
  return inventory
}

/** Of the libraries of functions. */
async function codesOf(client: RespClient, inventory: Inventory): Promise<Buffer[]> {
  const listed = await optional(client.call('FUNCTION', 'LIST', 'WITHCODE'))
  if (listed === null && Number((await client.info('memory')).get('number_of_libraries')) > 0)
    inventory.warn(`${client.address} refuses FUNCTION LIST, so its libraries were not tried`)
  return itemsOf(listed).map(library => fieldsOf(library).get('library_code') as Buffer)
}

async function surveyKeys(
  client: RespClient,
  inventory: Inventory,
  onProgress: (done: number) => void,
): Promise<void> {
  const counts = await keyCounts(client)
  for (const [database, count] of counts) {
    if (inventory.options.selection.includes(database)) continue
    inventory.inOtherDatabases += count
    counts.delete(database)
  }
  const total = [...counts.values()].reduce((sum, count) => sum + count, 0)
  const compressesLists = (await settingOf(client, 'list-compress-depth')) !== '0'
  let seen = 0
  const show = (): void => onProgress(Math.min(1, seen / total))
  for (const database of counts.keys()) {
    if (database !== 0) await client.call('SELECT', database)
    for await (const keys of scanKeys(client)) {
      const admitted = keys.filter(key => inventory.admits(database, key, 0))
      const sizes = await Promise.all(
        admitted.map(key => surveyKey(client, inventory, key, compressesLists)),
      )
      for (const size of sizes.filter(each => each !== null)) {
        const { key, type, bytes, leastBytes, oversized } =
          size.oversized === null ? await readElements(client, size, show) : size
        if (oversized) inventory.refuseOversized(key, oversized)
        else inventory.add(database, key, type, bytes, leastBytes)
      }
      await findMerged(client, inventory, database, admitted, counts.keys())
      seen += keys.length
      show()
    }
  }
}

/** @returns null if the key is gone or refused */
async function surveyKey(
  client: RespClient,
  inventory: Inventory,
  key: Buffer,
  compressesLists: boolean,
): Promise<ValueSize | null> {
  const type = `${await client.call('TYPE', key).catch(ignoreRedirect)}`
  if ((VALUE_TYPES as readonly string[]).includes(type))
    return measureValue(client, key, type, compressesLists)
  if (type !== 'none') inventory.refuseType(key, escapeHidden(type))
  return null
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
      ...keys.map(key => client.call('EXISTS', key).catch(ignoreRedirect)),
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
