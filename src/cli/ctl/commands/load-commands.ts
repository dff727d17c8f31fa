// `slotcast ctl load`: shows, ends or aborts the load of keys that `slotcast migrate` or `restore` has begun.

import type { Value } from '../../../api/value.ts'
import { EXIT_REFUSED } from '../../../base/errors.ts'
import { AnyNode } from '../any-node.ts'
import { executeAt } from '../calls.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { columns } from '../output/columns.ts'
import { refuse, show } from '../output/output.ts'
import { safeText } from '../output/untrusted.ts'
import { replyValue } from '../runner.ts'
import { ageText } from '../values.ts'

export const LOAD_COMMANDS: Readonly<Record<string, ControlCommand>> = { load }

type Fields = Readonly<Record<string, Value>>

const SHARD_FIELDS = ['shard', 'phase', 'keys', 'loaded', 'kept', 'bytes'] as const

function fieldsOf(value: Value | undefined): Fields {
  const items = Array.isArray(value) ? value : []
  const plain = (item: Value): Value => (Buffer.isBuffer(item) ? item.toString() : item)
  return Object.fromEntries(
    items.flatMap((name, i) => (i % 2 ? [] : [[`${name}`, plain(items[i + 1])]])),
  )
}

async function ask(cluster: AnyNode, args: readonly string[]): Promise<Fields> {
  const command = ['SLOTCAST', 'LOAD', ...args]
  return fieldsOf(await cluster.atLeader(async at => replyValue(await executeAt(at, command))))
}

async function load(flags: ControlFlags, [action]: string[]): Promise<void> {
  if (action !== undefined && action !== 'end' && action !== 'abort')
    refuse(`"${safeText(action)}" is not one of end, abort`)
  const cluster = await AnyNode.at(flags.address)
  const before = await ask(cluster, ['STATUS'])
  const { id, state } = fieldsOf(before['load'])
  if (id === undefined) {
    if (action !== undefined) refuse('there is no load')
    return show(flags, { load: null, shards: [] }, () => 'There has been no load.')
  }
  if (action === 'abort' && (state === 'ending' || state === 'ended'))
    refuse(`no load is open: load ${id} has ended, and its keys stay. Nothing was removed`)
  if (action === 'end' && (state === 'aborting' || state === 'aborted'))
    refuse(`no load is open: load ${id} was aborted`)
  const status = action === undefined ? before : await ask(cluster, [action, `${id}`])
  const record = fieldsOf(status['load'])
  const shards = record['state'] === 'open' ? await shardsOf(cluster, status) : []
  show(flags, { load: record, shards }, () => loadText(record, shards, flags.invocation))
  const isUnfinished = record['state'] === 'ending' || record['state'] === 'aborting'
  if (isUnfinished || (record['state'] === 'open' && record['flaw'] !== ''))
    process.exitCode = EXIT_REFUSED
}

async function shardsOf(cluster: AnyNode, status: Fields): Promise<Fields[]> {
  const shards: Fields[] = []
  for (const { shard, slots } of (status['shards'] as Value[]).map(fieldsOf)) {
    if ((slots as Value[]).length === 0) continue
    const own = await ask(cluster, ['STATUS', `${shard}`])
    shards.push({
      ...Object.fromEntries(SHARD_FIELDS.map(name => [name, own[name]])),
      shard,
    } as Fields)
  }
  return shards
}

function loadText(
  { id, name, exclusive, state, flaw, since }: Fields,
  shards: readonly Fields[],
  invocation: string,
): string {
  const age = ageText(Math.max(0, Date.now() - Number(since)))
  const lines = [`Load ${id} (${safeText(`${name}`)}) is ${state}. It began ${age} ago.`]
  if (flaw !== '') lines.push(`Its flaw: ${safeText(`${flaw}`)}`)
  if (state !== 'open') return lines.join('\n')
  const head = ['SHARD', 'PHASE', 'KEYS>', 'LOADED>', 'KEPT>', 'BYTES>']
  lines.push(
    columns(
      head,
      shards.map(shard => SHARD_FIELDS.map(field => `${shard[field]}`)),
    ),
  )
  if (exclusive === 1)
    lines.push(`Clients cannot write. \`${invocation} load abort\` removes all keys.`)
  if (exclusive === 1 && flaw === '')
    lines.push(`\`${invocation} load end\` keeps the keys so far, also if some are missing.`)
  return lines.join('\n')
}
