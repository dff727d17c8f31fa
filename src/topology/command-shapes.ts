// The shape and the bounds of each meta command. The asking node checks them, and every replica does again.
//
// A replica that checks differently comes to another state. So a change of these bounds needs a level.

import { limits } from '../base/limits.ts'
import { GENERATION_MAX, NODE_ID_MAX, replicaId } from '../base/replica-id.ts'
import { SLOT_COUNT } from '../base/slot.ts'
import type { MetaCommands } from './meta-command.ts'
import type { SlotRange } from './slot-map.ts'

/** Nodes of a cluster. Each has a link to every other. */
export const NODES_MAX = 512
/** Ranges of one request for slots. */
export const RANGES_MAX = 1024
const YEAR_MS = 365 * 24 * 3_600_000

/** @returns null, or what is wrong with the field called `name` */
type Shape = (value: unknown, name: string) => string | null

function shape(what: string, fits: (value: unknown) => boolean): Shape {
  return (value, name) => (fits(value) ? null : `${name} must be ${what}`)
}

function integer(min: number, max: number): Shape {
  const fits = (value: unknown): boolean =>
    Number.isInteger(value) && Number(value) >= min && Number(value) <= max
  return shape(`a whole number from ${min} to ${max}`, fits)
}

function text(what: string, pattern: RegExp): Shape {
  return shape(what, value => typeof value === 'string' && pattern.test(value))
}

function oneOf(values: readonly unknown[]): Shape {
  return shape(`one of ${values.join(', ')}`, value => values.includes(value))
}

function or(absent: null | undefined, inner: Shape): Shape {
  return (value, name) => (value === absent ? null : inner(value, name))
}

function list(item: Shape, min: number, max: number): Shape {
  return (value, name) => {
    if (!Array.isArray(value) || value.length < min || value.length > max)
      return `there must be ${min} to ${max} ${name}`
    return value.reduce<string | null>((fault, each) => fault ?? item(each, name), null)
  }
}

function record(fields: Readonly<Record<string, Shape>>): Shape {
  return (value, name) => {
    if (typeof value !== 'object' || value === null) return `${name} must be an object`
    for (const [key, field] of Object.entries(fields)) {
      const fault = field(Reflect.get(value, key), key)
      if (fault !== null) return fault
    }
    return null
  }
}

const count = integer(0, Number.MAX_SAFE_INTEGER)
const flag = oneOf([true, false])
const option = or(undefined, flag)
const node = integer(1, NODE_ID_MAX)
const replica = integer(1, replicaId(NODE_ID_MAX, GENERATION_MAX))
const level = integer(1, 255)
const levels = record({ min: level, max: level })
const reason = shape('text', value => typeof value === 'string')
const hash = text('64 hex digits', /^[0-9a-f]{64}$/)
const address = record({
  host: text('1 to 255 visible characters', /^[!-~]{1,255}$/),
  port: integer(0, 65_535),
})
const ends = record({ first: integer(0, SLOT_COUNT - 1), last: integer(0, SLOT_COUNT - 1) })
const rising = shape(
  'in rising order',
  value => (value as SlotRange).first <= (value as SlotRange).last,
)
const ranges = list(
  (value, name) => ends(value, name) ?? rising(value, 'the ends of a range'),
  1,
  RANGES_MAX,
)

const SHAPES: { readonly [K in keyof MetaCommands]: Record<keyof MetaCommands[K], Shape> } = {
  TOKEN: { hash, uses: integer(1, NODE_ID_MAX), ttlMs: integer(1, YEAR_MS) },
  JOIN: {
    tokenHash: or(null, hash),
    wanted: integer(0, NODE_ID_MAX),
    levels,
    node: record({
      incarnation: text('32 hex digits', /^[0-9a-f]{32}$/),
      hostLabel: text('up to 128 visible characters', /^[!-~]{0,128}$/),
      resp: address,
      grpc: address,
      peer: address,
      admin: address,
    }),
  },
  STATE: {
    node,
    state: oneOf(['active', 'maintenance', 'draining', 'lost']),
    reason,
    removeWhenEmpty: option,
  },
  REMOVE: { node },
  CHANGE: { shard: count, add: or(null, node), remove: or(null, node), reason },
  'CANCEL-CHANGE': { shard: count, change: count, reason },
  MEMBERS: {
    shard: count,
    members: record({
      voters: list(replica, 1, limits.votersMax + 1),
      learners: list(replica, 0, NODE_ID_MAX),
      index: count,
    }),
    ended: count,
  },
  HOME: { shard: count, node, isPinned: flag, inExchange: or(undefined, count) },
  SHARD: { home: node, avoid: or(undefined, list(node, 0, NODES_MAX)) },
  REQUEST: { ranges, to: count, isRebalance: option },
  CANCEL: { request: count },
  MOVE: { request: count, ranges },
  COMMIT: { move: count },
  ABORT: { move: count, reason },
  DONE: { move: count, shard: count },
  'BEGIN-LOAD': { name: text('1 to 128 visible characters', /^[!-~]{1,128}$/), isExclusive: flag },
  'BREAK-LOAD': { load: count, reason },
  'END-LOAD': { load: count, isAborted: flag },
  'LOAD-DONE': { load: count, shard: count },
  SET: {
    settings: record({
      replicas: or(undefined, oneOf([1, 3, 5])),
      replaceAfterMs: or(undefined, integer(1_000, YEAR_MS)),
      copyBytesPerSecond: or(undefined, integer(1024, 2 ** 40)),
      autoBalance: option,
    }),
  },
  REBALANCE: { movesSlots: flag },
  'END-REBALANCE': {},
  LEVEL: { level, nodes: list(record({ id: node, levels }), 1, NODES_MAX), unlessHeld: option },
  HOLD: { isHeld: flag },
}

export function isMetaCommand(kind: string): kind is keyof MetaCommands {
  return Object.hasOwn(SHAPES, kind)
}

/** Null if `fields` are those of a command of this kind, otherwise what is wrong. Unknown fields are ignored. */
export function shapeFault(kind: keyof MetaCommands, fields: unknown): string | null {
  return record({ ...SHAPES[kind], version: or(undefined, count) })(fields, kind)
}
