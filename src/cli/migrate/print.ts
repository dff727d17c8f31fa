// What `check` and `import` have found, as text and as JSON.

import { counted, grouped, spellBytes } from '../../base/readable.ts'
import { type Inventory, spellRefusals } from '../../migrate/inventory.ts'
import { columns } from '../ctl/output/columns.ts'

export function inventoryJson(inventory: Inventory): object {
  const { keys, expired, skipped, libraries, scripts, largest, refusals } = inventory
  return {
    ok: !inventory.isRefused,
    keys,
    memoryBytes: memoryOf(inventory),
    diskBytes: inventory.storedBytes,
    types: Object.fromEntries(inventory.types),
    databases: Object.fromEntries(inventory.databases),
    ...{ largest, expired, skipped, libraries, scripts, refusals },
    inOtherDatabases: inventory.inOtherDatabases,
    warnings: [...inventory.warnings],
  }
}

/** @param verdict the last line */
export function inventoryText(inventory: Inventory, verdict: string): string {
  const { types, databases, keys, largest, expired, skipped, libraries, scripts } = inventory
  const row = (name: string, count: number, bytes: number) => [
    name,
    grouped(count),
    spellBytes(bytes),
  ]
  const rows = [...types].sort().map(([name, sum]) => row(name, sum.keys, sum.bytes))
  const table = columns(
    ['TYPE', 'KEYS>', 'MEMORY>'],
    [...rows, row('all', keys, memoryOf(inventory))],
  )
  const spread = [...databases].map(([number, count]) => `${number} (${counted(count, 'key')})`)
  const facts = [
    inventory.storedBytes > 0 &&
      `old entries of streams, on disk only: ${spellBytes(inventory.storedBytes)}`,
    largest !== null && `largest key: ${largest.key} (${spellBytes(largest.bytes)})`,
    [...databases.keys()].some(number => number !== 0) && `databases: ${spread.join(', ')}`,
    libraries > 0 && `functions: ${counted(libraries, 'library', 'libraries')}`,
    scripts > 0 && `scripts: ${grouped(scripts)}`,
    expired > 0 && `left out, because they have expired: ${counted(expired, 'key')}`,
    inventory.inOtherDatabases > 0 &&
      `left out by --only-db: ${counted(inventory.inOtherDatabases, 'key')}`,
    skipped > 0 && `left out by --skip-keys: ${counted(skipped, 'key')}`,
  ]
  return [
    keys > 0 && table,
    facts.filter(Boolean).join('\n'),
    [...inventory.warnings].map(text => `warning: ${text}`).join('\n'),
    spellRefusals(inventory.refusals.map(each => ({ ...each, text: `refused: ${each.text}` }))),
    verdict,
  ]
    .filter(Boolean)
    .join('\n\n')
}

function memoryOf({ types }: Inventory): number {
  return [...types.values()].reduce((sum, { bytes }) => sum + bytes, 0)
}
