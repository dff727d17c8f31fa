// A command as scripts call it: all that a call asks about its spec, worked out once.
//
// Specs have dozens of shapes, and V8 reads a property of such objects by a search. A run of a job queue calls thirty
// different commands, so it would do little else. All callees have one shape.

import type { CommandSpec } from '../command.ts'
import { COPYING, type Estimate, estimateOf } from '../cost/work.ts'
import { soleKey } from '../keys-of.ts'
import { closeEstimateOf } from './close-estimates.ts'

const SCANS: ReadonlySet<string> = new Set(['hscan', 'keys', 'scan', 'sscan', 'zscan'])
/** Approximate memory of an element beside its bytes, and of a group, a consumer or a copy in another database. */
const ELEMENT_BYTES = 48
const OBJECT_BYTES = 1024
const CREATING = /^(copy|xgroup\|.*|xreadgroup|x(auto)?claim)$/
/** The fields of a stream entry are packed, so it counts as so many elements. */
const ENTRY_ELEMENTS = 3

export class ResolvedCommand {
  readonly spec: CommandSpec
  readonly name: string
  readonly upperName: string
  readonly arity: number
  readonly isWrite: boolean
  readonly addsData: boolean
  /** Whether it may add bytes that are not among its words. */
  readonly expands: boolean
  readonly isScan: boolean
  readonly hasKeyPatterns: boolean
  /** The position of its only key; 0: it may have none or several. */
  readonly soleKey: number
  /** Null: its words and its reply show all of its work. */
  readonly unseenWork: Estimate | null
  /** The same from UNDO_LEVEL on. */
  readonly closeWork: Estimate | null
  readonly isOfStreams: boolean
  /** Whether it adds about as many bytes as it reads. */
  readonly copies: boolean
  readonly parse: CommandSpec['parse']
  readonly level: CommandSpec['level']
  readonly withSlots: CommandSpec['withSlots']
  readonly prepared: CommandSpec['prepared']
  readonly #creates: boolean

  constructor(spec: CommandSpec) {
    this.spec = spec
    this.name = spec.name
    this.upperName = spec.name.toUpperCase()
    this.arity = spec.arity
    this.isWrite = spec.apply !== undefined
    this.addsData = spec.flags.includes('denyoom')
    this.expands = spec.expands !== undefined || COPYING.has(spec.name)
    this.isScan = SCANS.has(spec.name)
    this.hasKeyPatterns = spec.keyPatterns !== undefined
    this.soleKey = spec.moreKeys === undefined ? soleKey(spec) : 0
    this.unseenWork = estimateOf(spec)
    this.closeWork = closeEstimateOf(spec, this.unseenWork)
    this.isOfStreams = spec.group === 'stream'
    this.copies = COPYING.has(spec.name)
    this.parse = spec.parse
    this.level = spec.level
    this.withSlots = spec.withSlots
    this.prepared = spec.prepared
    this.#creates = CREATING.test(spec.name)
  }

  /** Approximate memory that a write of `bytes` adds to a stream, beside the entries that become pending. */
  streamBytes(bytes: number): number {
    if (this.#creates) return bytes + (this.name.startsWith('xgroup') ? OBJECT_BYTES : 0)
    return this.addsData ? bytes : 0
  }

  /** Approximate memory that a write of `count` words adds, beside their bytes and new keys. */
  heldBytes(count: number): number {
    if (this.#creates) return OBJECT_BYTES + count * ELEMENT_BYTES
    if (!this.addsData) return 0
    return (this.name === 'xadd' ? ENTRY_ELEMENTS : count - 2) * ELEMENT_BYTES
  }
}
