// Chooses the commands that are traced, and hands their traces to the tracer at the end of the turn.

import type { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import type { Faults } from '../../base/faults.ts'
import type { Random } from '../../base/random.ts'
import {
  type CommandRecord,
  parseTraceParent,
  TRACEPARENT_LENGTH,
  type TraceParent,
  type Tracer,
} from '../../base/tracing.ts'
import { lastEntryOf } from '../../machine/stream/commands/xaddmany.ts'
import type { CommandIndex } from '../dispatch/command-index.ts'
import { TokenBucket } from '../dispatch/token-bucket.ts'
import type { Session } from '../sessions/session.ts'
import { CommandTrace, type Stage } from './command-trace.ts'

/** Traces a second: so many that continue a client's trace, and so many others. It bounds their CPU time. */
export const TRACES_PER_SECOND = 250
/** The TypeScript client adds the trace context to an entry as its last fields. */
const CONTEXT_WORDS = 8
const RANDOM_BOUND = 2 ** 32
const PROTOCOLS = { resp: 'resp', grpc: 'grpc', admin: 'http' } as const

export type TracingPorts = {
  readonly clock: Clock
  readonly random: Random
  readonly tracer: Tracer
  readonly faults: Faults
  readonly index: CommandIndex
  /** Asks for a call of `flush`. */
  wantFlush(): void
}

export class Tracing {
  readonly #ports: TracingPorts
  readonly #continued = new TokenBucket()
  readonly #begun = new TokenBucket()
  /** Commands without a parent that pass before the next one is traced. */
  #skip: number
  #ended: CommandTrace[] = []
  readonly #onEnded = (trace: CommandTrace): void => {
    this.#ended.push(trace)
    this.#ports.wantFlush()
  }

  constructor(ports: TracingPorts) {
    this.#ports = ports
    this.#skip = this.#draw()
  }

  /** A command has arrived. A client that sends a trace context decides whether it is traced. */
  begin(session: Session, position: number, argv: Argv): void {
    try {
      this.#begin(session, position, argv)
    } catch (error) {
      this.#ports.faults.survive(error, 'traces')
    }
  }

  #begin(session: Session, position: number, argv: Argv): void {
    const parent = parentOf(session, argv)
    if (!(parent === null ? this.#isDrawn() : parent.isSampled)) return
    const { clock, index } = this.#ports
    const bucket = parent === null ? this.#begun : this.#continued
    if (bucket.left(TRACES_PER_SECOND, clock.monotonic()) < 1) return
    bucket.take(1)
    const command = argv.count === 0 ? null : index.find(argv)
    // A name that is not known may be a password.
    let name = 'UNKNOWN'
    let stage: Stage = 'run'
    if (command !== null && !('kind' in command)) {
      name = command.spec.name.toUpperCase().replace('|', ' ')
      if (command.nodeCommand === null) stage = command.writes ? 'batch' : 'read'
    }
    const start = { name, parent, stage, attributes: attributesOf(session, name) }
    session.replies.trace(position, new CommandTrace(clock, start, this.#onEnded))
  }

  /** The servers have written their replies. */
  flush(): void {
    if (this.#ended.length === 0) return
    const { clock, tracer } = this.#ports
    const ended = this.#ended
    this.#ended = []
    const now = clock.monotonic()
    for (const trace of ended) tracer.record(trace.toRecord(now))
  }

  #isDrawn(): boolean {
    this.#skip -= 1
    if (this.#skip >= 0) return false
    this.#skip = this.#draw()
    return true
  }

  /** A geometric distribution: the same as a draw for each command, with one draw for each trace. */
  #draw(): number {
    const { tracer, random } = this.#ports
    if (tracer.ratio >= 1) return 0
    if (tracer.ratio <= 0) return Number.POSITIVE_INFINITY
    const uniform = (random.below(RANDOM_BOUND) + 1) / RANDOM_BOUND
    return Math.floor(Math.log(uniform) / Math.log1p(-tracer.ratio))
  }
}

/** The context of the request, or else that of the entry that is appended. A batch has that of its last entry. */
function parentOf({ traceparent }: Session, argv: Argv): TraceParent | null {
  if (traceparent !== '') return parseTraceParent(traceparent)
  if (argv.is(0, 'XADD')) return contextIn(argv, 3)
  const last = argv.is(0, 'XADDMANY') ? lastEntryOf(argv) : null
  return last === null ? null : contextIn(last.entry, last.firstField)
}

function contextIn(argv: Argv, firstField: number): TraceParent | null {
  const first = Math.max(argv.count - CONTEXT_WORDS, firstField)
  for (let i = argv.count - 2; i >= first; i -= 2)
    if (argv.length(i + 1) === TRACEPARENT_LENGTH && argv.is(i, 'TRACEPARENT'))
      return parseTraceParent(argv.latin1(i + 1))
  return null
}

function attributesOf({ address, options }: Session, name: string): CommandRecord['attributes'] {
  const colon = address.lastIndexOf(':')
  const { server, via } = options
  return {
    'db.system.name': 'slotcast',
    'db.operation.name': name,
    'client.address': address.slice(0, colon).replace(/^\[|\]$/g, ''),
    'client.port': Number(address.slice(colon + 1)) || 0,
    ...(via === undefined
      ? { 'network.protocol.name': PROTOCOLS[server] }
      : { 'slotcast.via': `n${via}` }),
  }
}
