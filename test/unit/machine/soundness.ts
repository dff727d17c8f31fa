// Checks that a value is consistent: all the ways in which commands read it agree.

import assert from 'node:assert/strict'
import { foundBytes } from '../../../src/machine/encoding/member-page.ts'
import type { Hash } from '../../../src/machine/hash/hash.ts'
import type { Value } from '../../../src/machine/keys/value.ts'
import type { List } from '../../../src/machine/list/list.ts'
import type { MemberSet } from '../../../src/machine/set/member-set.ts'
import type { Group } from '../../../src/machine/stream/groups/group.ts'
import { PENDING_OWNER } from '../../../src/machine/stream/groups/pending.ts'
import type { Stream } from '../../../src/machine/stream/stream.ts'
import { compareIds, formatId, MAX_ID, MIN_ID } from '../../../src/machine/stream/stream-id.ts'
import type { Text } from '../../../src/machine/string/text.ts'
import type { SortedSet } from '../../../src/machine/zset/sorted-set.ts'

export function assertSound(value: Value): void {
  const any = value as Stream | List | MemberSet | Text | Hash | SortedSet
  if (any.type === 'stream') soundStream(any)
  else if (any.type === 'list') soundList(any)
  else if (any.type === 'set') soundSet(any)
  else if (any.type === 'hash') soundHash(any)
  else if (any.type === 'zset') soundSortedSet(any)
  else assert.equal(any.bytes().length, any.length)
  assert.ok(Number.isSafeInteger(value.memoryBytes(5)))
}

function soundStream(stream: Stream): void {
  const forwards: string[] = []
  const backwards: string[] = []
  let last = null as { ms: number | bigint; seq: number | bigint } | null
  stream.range(MIN_ID, MAX_ID, Number.POSITIVE_INFINITY, false, (id, bytes, bounds) => {
    assert.ok(last === null || compareIds(last, id) < 0, 'entries rise')
    last = id
    forwards.push(formatId(id))
    assert.ok(bounds.length >= 4 && bounds.length % 4 === 0, 'an entry has pairs')
    for (const [i, at] of bounds.entries())
      assert.ok(at >= (i % 2 === 1 ? (bounds[i - 1] as number) : 0) && at <= bytes.length)
    assert.ok(stream.has(id))
  })
  stream.range(MIN_ID, MAX_ID, Number.POSITIVE_INFINITY, true, id => backwards.push(formatId(id)))
  assert.deepEqual(backwards.reverse(), forwards)
  assert.equal(forwards.length, stream.length)
  assert.equal(stream.countAfter(MIN_ID), stream.has(MIN_ID) ? stream.length - 1 : stream.length)
  if (last !== null) {
    assert.deepEqual(stream.topId(), last)
    assert.ok(compareIds(last, stream.lastId) <= 0, 'the last ID is not behind')
  }
  let before: string | null = null
  for (const [name, group] of stream.groups) {
    assert.ok(before === null || before < name, 'groups are in the order of their names')
    before = name
    soundGroup(group)
  }
}

function soundGroup(group: Group): void {
  const { pending } = group
  const owned = new Map<string, string[]>()
  const all = new Set<string>()
  let released = 0
  for (pending.first(); pending.valid; pending.next()) {
    const id = formatId(pending.id())
    all.add(id)
    const owner = group.ownerHere()
    if (owner === null) released += 1
    else owned.set(owner.name, [...(owned.get(owner.name) ?? []), id])
  }
  assert.equal(all.size, pending.size)
  assert.equal(released, group.releasedCount)
  for (const consumer of group.consumersByName()) {
    const ids: string[] = []
    const own = group.idsOf(consumer)
    for (own.first(); own.valid; own.next()) ids.push(formatId(own.id()))
    assert.deepEqual(ids, owned.get(consumer.name) ?? [])
    assert.equal(consumer.pendingCount, ids.length)
    assert.ok(Number.isSafeInteger(consumer.seenTime) && Number.isSafeInteger(consumer.activeTime))
  }
  const inOrder = new Set<string>()
  // With another count of set-backs, entries that are known to be gone are visited as well.
  group.due(Number.POSITIVE_INFINITY, -1, id => inOrder.add(formatId(id)) !== null)
  assert.deepEqual([...inOrder].sort(), [...all].sort())
  if (group.turns !== null) soundTurns(group)
}

/** What the turns derive must equal a recount of the group's rows. */
function soundTurns({ pending, turns, management: { lanes } }): void {
  const tenants = [...turns.tenants()]
  const counts = new Map(
    tenants.map(tenant => [tenant, { rowCount: 0, running: 0, retryCount: 0, line: [] }]),
  )
  const ids = []
  lanes.each(id => ids.push(id))
  for (const id of ids) {
    const own = counts.get(lanes.tenantOf(id))
    own.rowCount += 1
    if (lanes.stateOf(id) === 'ready') own.line.push(id)
  }
  for (pending.first(); pending.valid; pending.next())
    counts.get(lanes.tenantOf(pending.id()))[
      pending.word(PENDING_OWNER) ? 'running' : 'retryCount'
    ]++
  let startable = 0
  for (const tenant of tenants) {
    const { rowCount, running, retryCount, line: rows, since, heap, opensAt } = tenant
    const line = []
    for (rows.first(); rows.valid; rows.next()) line.push(rows.id())
    assert.deepEqual({ rowCount, running, retryCount, line }, counts.get(tenant), tenant.name)
    if (since > 0 && tenant.turn > 0)
      assert.equal(tenant.rank, Math.floor(running / tenant.limits.weight))
    const isKept = since > 0 || opensAt < Infinity || (tenant.isEmpty && tenant.number > 0)
    assert.equal(heap?.at(tenant.place), isKept ? tenant : undefined, 'a tenant is in its heap')
    if (since > 0) startable += tenant.startable
  }
  assert.equal(turns.readyCount(-1), startable)
  assert.equal(turns.linedCount, [...counts.values()].flatMap(({ line }) => line).length)
}

function soundList(list: List): void {
  const words: (Buffer | null)[] = []
  list.forwards(0, list.length, (_bytes, _at, index) => words.push(list.wordAt(index)) > 0)
  assert.ok(list.length > 0, 'an empty list is at no key')
  assert.equal(words.length, list.length)
  assert.ok(words.every(word => word !== null))
  assert.deepEqual(list.endWord(true), words[0])
  assert.deepEqual(list.endWord(false), words[words.length - 1])
}

function soundSet(set: MemberSet): void {
  const members = new Set<string>()
  set.each((bytes, from, to) => {
    assert.ok(set.has(bytes, from, to))
    members.add(bytes.latin1Slice(from, to))
  })
  assert.ok(set.size > 0, 'an empty set is at no key')
  assert.equal(members.size, set.size)
}

function soundHash(hash: Hash): void {
  const fields = new Map<string, string>()
  hash.each((bytes, from, to, value, valueFrom, valueTo) => {
    fields.set(bytes.latin1Slice(from, to), value.latin1Slice(valueFrom, valueTo))
  })
  for (const [field, value] of fields) {
    assert.ok(hash.get(Buffer.from(field, 'latin1')))
    assert.equal(foundBytes().latin1Slice(), value)
  }
  assert.ok(hash.size > 0, 'an empty hash is at no key')
  assert.equal(fields.size, hash.size)
}

function soundSortedSet(set: SortedSet): void {
  const entries: [Buffer, number][] = []
  set.each((bytes, from, to, score) => entries.push([Buffer.from(bytes.subarray(from, to)), score]))
  for (const [rank, [member, score]] of entries.entries()) {
    assert.equal(set.score(member, 0, member.length), score)
    assert.equal(set.rank(member, 0, member.length, score), rank)
  }
  assert.ok(set.size > 0, 'an empty sorted set is at no key')
  assert.equal(entries.length, set.size)
}
