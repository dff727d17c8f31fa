// A command as scripts call it: all that a call asks about its spec, worked out once.
//
// Specs have dozens of shapes, and V8 reads a property of such objects by a search. A run of a job queue calls thirty
// different commands, so it would do little else. All callees have one shape.

import type { CommandSpec } from '../command.ts'
import { soleKey } from '../keys-of.ts'
import { COPYING, type Estimate, estimateOf } from '../work.ts'

const SCANS: ReadonlySet<string> = new Set(['hscan', 'keys', 'scan', 'sscan', 'zscan'])

function firstKeyOf({ keys: [first] }: CommandSpec): number {
  return first !== undefined && first.find !== 'counted' && 'index' in first.begin
    ? first.begin.index
    : 0
}

export class Callee {
  readonly spec: CommandSpec
  readonly name: string
  readonly upperName: string
  readonly arity: number
  readonly isWrite: boolean
  readonly addsData: boolean
  /** Whether it may add bytes that are not among its words. */
  readonly expands: boolean
  /** Whether it may create a group, a consumer or a producer of a stream, or a key in another database. */
  readonly createsUnseen: boolean
  readonly isScan: boolean
  readonly hasKeyPatterns: boolean
  /** The position of its only key; 0: it may have none or several. */
  readonly soleKey: number
  /** The position of its first key; 0: it has none, or that depends on its words. */
  readonly firstKey: number
  /** Null: its words and its reply show all of its work. */
  readonly unseenWork: Estimate | null
  readonly parse: CommandSpec['parse']
  readonly level: CommandSpec['level']
  readonly withSlots: CommandSpec['withSlots']
  readonly prepared: CommandSpec['prepared']

  constructor(spec: CommandSpec) {
    this.spec = spec
    this.name = spec.name
    this.upperName = spec.name.toUpperCase()
    this.arity = spec.arity
    this.isWrite = spec.apply !== undefined
    this.addsData = spec.flags.includes('denyoom')
    this.expands = spec.expands !== undefined || COPYING.has(spec.name)
    this.createsUnseen = spec.group === 'stream' || spec.name === 'copy'
    this.isScan = SCANS.has(spec.name)
    this.hasKeyPatterns = spec.keyPatterns !== undefined
    this.soleKey = spec.moreKeys === undefined ? soleKey(spec) : 0
    this.firstKey = firstKeyOf(spec)
    this.unseenWork = estimateOf(spec)
    this.parse = spec.parse
    this.level = spec.level
    this.withSlots = spec.withSlots
    this.prepared = spec.prepared
  }
}
