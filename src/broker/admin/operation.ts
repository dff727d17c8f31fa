// One command of an operator: its arguments, its requests to the meta shard, and its reply, which may come later.

import type { Argv } from '../../base/argv.ts'
import type { Ms } from '../../base/types.ts'
import { fail, type Reply } from '../../machine/replies/reply.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import type { MetaCommand, MetaOutcome } from '../../topology/meta-command.ts'
import { clusterNodeId, type NodeRecord, type SlotMap } from '../../topology/slot-map.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import type { BrokerPorts } from '../ports.ts'
import { record } from '../record.ts'
import { clusterDisabled, hasNoSlots } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { OperationsPort } from './port.ts'

/** No name, id or number is longer. */
const WORD_BYTES_MAX = 64
/** The pauses of `until` grow with the time that it has waited. */
const PAUSE_MIN_MS = 1
const PAUSE_MAX_MS = 100
const PAUSE_SHARE = 0.1

const ERROR_WORDS = { refused: 'ERR', 'no-leader': 'CLUSTERDOWN', 'in-doubt': 'INDOUBT' } as const

/** A text is a refusal, without `ERR`. */
export type AdminResult = Reply | string | typeof LATER

/** `argv` is valid only until the function returns. */
export type Operate = (operation: AdminOperation, argv: Argv) => AdminResult

/** A command that standalone nodes answer too. */
export function onAnyNode(operate: Operate): RunCommand {
  return ({ ports }, session, argv, position) => {
    if (ports.operations === undefined) return clusterDisabled
    const result = operate(new AdminOperation(ports, ports.operations, session, position), argv)
    if (result === LATER) session.markWait(position, null)
    return typeof result === 'string' ? fail(`ERR ${result}`) : result
  }
}

/** A command that changes the cluster. */
export function onlyInCluster(operate: Operate): RunCommand {
  return onAnyNode((operation, argv) => {
    const { clusterEnabled, noSlots } = operation.ports.options
    return clusterEnabled || noSlots !== undefined ? operate(operation, argv) : clusterDisabled
  })
}

/** A command that moves slots or adds shards. Without slots there must be one shard, because commands span slots. */
export function onlyWithSlots(operate: Operate): RunCommand {
  return onlyInCluster((operation, argv) =>
    operation.ports.options.clusterEnabled ? operate(operation, argv) : hasNoSlots,
  )
}

/** An argument as text that an error can repeat. Empty if it is missing. */
export function wordAt(argv: Argv, i: number): string {
  if (i >= argv.count) return ''
  return argv.length(i) > WORD_BYTES_MAX ? '...' : shown(argv.latin1(i))
}

/** NaN if the argument is no whole number. The checks of meta commands refuse that, and name the bounds. */
export function numberAt(argv: Argv, i: number): number {
  const word = wordAt(argv, i)
  return /^\d{1,15}$/.test(word) ? Number(word) : Number.NaN
}

export class AdminOperation {
  readonly ports: BrokerPorts
  readonly cluster: OperationsPort
  readonly #session: Session
  readonly #position: number

  constructor(ports: BrokerPorts, cluster: OperationsPort, session: Session, position: number) {
    this.ports = ports
    this.cluster = cluster
    this.#session = session
    this.#position = position
  }

  get map(): SlotMap {
    return this.ports.directory.map()
  }

  /** Goes on with the node that has this name, or this id in CLUSTER NODES. */
  withNode(name: string, then: (node: NodeRecord) => AdminResult): AdminResult {
    const node = [...this.map.nodes.values()].find(
      each => each.name === name || clusterNodeId(each) === name,
    )
    if (node !== undefined) return then(node)
    return this.wasRemoved(name) ? `${name} was removed` : `there is no node ${name}`
  }

  wasRemoved(name: string): boolean {
    return [...this.map.removed.values()].some(
      each => each.name === name || clusterNodeId(each) === name,
    )
  }

  isUp({ id }: NodeRecord): boolean {
    return !this.cluster.view().silent.has(id)
  }

  /** The reply to a change: a version of the map that has it. */
  changed(): Reply {
    return record({ version: this.map.version })
  }

  /** Asks the meta shard. `then` gets the id of what the command made, once this node's map shows it. */
  request(command: MetaCommand, then?: (id: number) => AdminResult): AdminResult {
    return this.after(done => this.cluster.control.requestMeta(command, done), then)
  }

  /** @param start must not call `done` before it returns */
  after(
    start: (done: (outcome: MetaOutcome) => void) => void,
    then: (id: number) => AdminResult = () => this.changed(),
  ): AdminResult {
    start(outcome =>
      this.#resume(() =>
        outcome.kind === 'done'
          ? then(outcome.id)
          : fail(`${ERROR_WORDS[outcome.kind]} ${outcome.reason}`),
      ),
    )
    return LATER
  }

  /** Calls `look` until it returns a result or the client has left. It gets the time since its first call. */
  until(poll: (waited: Ms) => AdminResult | null): AdminResult {
    const { clock } = this.ports
    const start = clock.monotonic()
    const again = (): AdminResult => {
      const waited = clock.monotonic() - start
      const result = poll(waited)
      if (result !== null) return result
      clock.after(Math.min(PAUSE_MIN_MS + waited * PAUSE_SHARE, PAUSE_MAX_MS), () =>
        this.#resume(again),
      )
      return LATER
    }
    return again()
  }

  #resume(step: () => AdminResult): void {
    const session = this.#session
    if (session.closed) return
    let result: AdminResult
    try {
      result = step()
    } catch (error) {
      result = session.fault(error)
    }
    if (result === LATER) return
    session.answer(this.#position, typeof result === 'string' ? fail(`ERR ${result}`) : result)
    // Replies are sent at the end of a turn.
    this.ports.schedule?.()
  }
}
