// Compares a stream on both sides: its entries, its groups, their consumers and their pending entries.
//
// Redis does not tell a replica everything about groups. Such a difference is a drift, and comes with the command that
// removes it: delivery counts, the number of entries read, and consumers that never got an entry.

import { isDeepStrictEqual } from 'node:util'
import { spellKey } from '../../base/readable.ts'
import { type Compare, differs, pageSize, piecesOf, QUICK_ELEMENTS_MAX } from './compare-value.ts'
import { bytesOf, type KeyReads, listOf, type Plain, recordOf } from './sides.ts'

const PENDING_PAGE = 1000
/** Redis 6.2 has only the first two. */
const STREAM_FIELDS = ['length', 'last-generated-id', 'max-deleted-entry-id', 'entries-added']

export type Drift = { readonly text: string; readonly write: readonly (Buffer | string)[] }

export const compareEntries: Compare = async ({ key, source, target, both }, extent) => {
  const [here, there] = (await both(['XINFO', 'STREAM', key])).map(recordOf)
  for (const name of STREAM_FIELDS) {
    const difference = here?.has(name) ? differs(name, here.get(name), there?.get(name)) : null
    if (difference !== null) return difference
  }
  const length = Number(here?.get('length'))
  const page = pageSize(length, extent)
  const isCut = extent.isQuick && length > QUICK_ELEMENTS_MAX
  const comparePage = async (command: string, start: string, end: string) => {
    let next = start
    let last: Plain | undefined
    for (const piece of piecesOf(await source([command, key, start, end, 'COUNT', page]))) {
      const other = await target([command, key, next, end, 'COUNT', piece.length])
      last = listOf(piece.at(-1))[0]
      if (!isDeepStrictEqual(piece, other)) return { isEqual: false, last }
      next = `(${last}`
    }
    return { isEqual: last !== undefined, last }
  }
  for (let from = '-', left = length; left > 0; left -= page) {
    const { isEqual, last } = await comparePage('XRANGE', from, '+')
    if (!isEqual) return `the entries up to ${last ?? 'the end'} differ`
    if (isCut) break
    from = `(${last}`
  }
  if (!isCut) return null
  return (await comparePage('XREVRANGE', '+', '-')).isEqual ? null : 'the newest entries differ'
}

/** @returns the first difference that is no drift, or null */
export async function compareGroups(
  reads: KeyReads,
  onDrift: (drift: Drift) => void,
): Promise<string | null> {
  const { key, both } = reads
  const [groups = [], others = []] = (await both(['XINFO', 'GROUPS', key])).map(reply =>
    listOf(reply).map(recordOf),
  )
  const byName = new Map(others.map(group => [group.get('name'), group]))
  if (groups.length !== others.length)
    return differs('the number of groups', `${groups.length}`, `${others.length}`)
  for (const group of groups) {
    const name = bytesOf(group.get('name'))
    const other = byName.get(group.get('name'))
    if (other === undefined) return `the target lacks the group ${spellKey(name)}`
    const difference = await compareGroup(reads, name, group, other, ({ text, write }) =>
      onDrift({ text: `group ${spellKey(name)}: ${text}`, write }),
    )
    if (difference !== null) return `group ${spellKey(name)}: ${difference}`
  }
  return null
}

async function compareGroup(
  reads: KeyReads,
  name: Buffer,
  group: Map<string, Plain>,
  other: Map<string, Plain>,
  onDrift: (drift: Drift) => void,
): Promise<string | null> {
  const { key, both } = reads
  const differsIn = (field: string): string | null =>
    differs(field, group.get(field), other.get(field))
  // Redis 6.2, which lacks this field, claims a deleted entry like any other. The target drops it, as Redis 7 does.
  const keepsDeleted =
    !group.has('entries-read') && Number(group.get('pending')) > Number(other.get('pending'))
  const difference = differsIn('last-delivered-id') ?? (keepsDeleted ? null : differsIn('pending'))
  if (difference !== null) return difference
  const text = group.has('entries-read') ? differsIn('entries-read') : null
  if (text !== null) {
    const position = [
      `${group.get('last-delivered-id')}`,
      'ENTRIESREAD',
      `${group.get('entries-read') ?? -1}`,
    ]
    onDrift({ text, write: ['XGROUP', 'SETID', key, name, ...position] })
  }
  const [consumers, ownerDifference] = await Promise.all([
    both(['XINFO', 'CONSUMERS', key, name]),
    group.get('pending') === '0' ? null : comparePending(reads, name, onDrift),
  ])
  if (ownerDifference !== null) return ownerDifference
  const names = (reply: Plain) => new Set(listOf(reply).map(each => recordOf(each).get('name')))
  const [here, there] = [names(consumers[0]), names(consumers[1])]
  for (const consumer of here) {
    if (there.delete(consumer)) continue
    const text = `the target lacks the consumer ${spellKey(bytesOf(consumer))}`
    onDrift({ text, write: ['XGROUP', 'CREATECONSUMER', key, name, bytesOf(consumer)] })
  }
  const [extra] = there
  return extra === undefined ? null : `only the target has the consumer ${spellKey(bytesOf(extra))}`
}

/** The target may lack pending entries that are deleted, and their delivery counts: nobody can get them again. */
async function comparePending(
  { key, source, target }: KeyReads,
  group: Buffer,
  onDrift: (drift: Drift) => void,
): Promise<string | null> {
  const isDeleted = async (id: Plain | undefined): Promise<boolean> =>
    listOf(await source(['XRANGE', key, `${id}`, `${id}`])).length === 0
  for (let from = '-'; ;) {
    const here = listOf(await source(['XPENDING', key, group, from, '+', PENDING_PAGE])).map(listOf)
    const now = Date.now()
    const to = here.length < PENDING_PAGE ? '+' : `${here.at(-1)?.[0]}`
    const rows = listOf(await target(['XPENDING', key, group, from, to, PENDING_PAGE + 1])).map(
      listOf,
    )
    const there = new Map(rows.map(row => [row[0], row]))
    const compare = async ([id, owner, idle, count]: readonly Plain[]): Promise<string | null> => {
      const [, otherOwner, , otherCount] = there.get(id) ?? []
      if (!there.delete(id))
        return (await isDeleted(id)) ? null : `the target lacks the pending entry ${id}`
      if (owner !== otherOwner) return differs(`the owner of ${id}`, owner, otherOwner)
      const text = differs(`the delivery count of ${id}`, count, otherCount)
      if (text === null || (await isDeleted(id))) return null
      const times = ['TIME', `${now - Number(idle)}`, 'RETRYCOUNT', `${count}`, 'JUSTID']
      onDrift({ text, write: ['XCLAIM', key, group, bytesOf(owner), '0', `${id}`, ...times] })
      return null
    }
    const difference = (await Promise.all(here.map(compare))).find(Boolean) ?? null
    const [extra] = there.keys()
    if (extra !== undefined) return `only the target has the pending entry ${extra}`
    if (difference !== null || to === '+') return difference
    from = `(${to}`
  }
}
