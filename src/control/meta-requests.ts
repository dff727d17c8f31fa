// Meta requests: the commands that this node asks of the meta shard, whichever node leads that.

import type { Argv } from '../base/argv.ts'
import { ELASTIC_LEVEL } from '../base/level.ts'
import type { NodeId } from '../base/types.ts'
import { applyCommand } from '../topology/apply-command.ts'
import { shapeFault } from '../topology/command-shapes.ts'
import type { MetaCommand, MetaOutcome } from '../topology/meta-command.ts'
import {
  type MetaMachine,
  type RequestObserver,
  registerCommand,
  requestCommand,
} from '../topology/meta-machine.ts'
import { plainInfo } from '../topology/meta-snapshot.ts'
import { type LevelsOf, levelAdvice } from './levels.ts'
import { RepeatedCommands, type RepeatPorts } from './repeated-commands.ts'

export type MetaRequestPorts = RepeatPorts & {
  readonly self: NodeId
  readonly meta: Pick<MetaMachine, 'map' | 'outcomes'>
  readonly levelsOf: LevelsOf
}

/** Requests of this node that wait at one time. */
const OPEN_MAX = 1024
const REQUEST_BYTES_MAX = 128 * 1024

const UNANSWERED = {
  'no-leader': 'the meta shard has no leader: that takes a majority of its voters',
  'in-doubt': 'the meta shard has not answered: the change may still take effect',
} as const

export class MetaRequests implements RequestObserver {
  readonly #ports: MetaRequestPorts
  /** The note of a request is its base (topology/request-outcomes.ts). */
  readonly #open: RepeatedCommands<number, MetaOutcome>

  constructor(ports: MetaRequestPorts) {
    this.#ports = ports
    this.#open = new RepeatedCommands(
      ports,
      (kind): MetaOutcome => ({ kind, reason: UNANSWERED[kind] }),
    )
  }

  /** See `AskMeta`. */
  request(command: MetaCommand, done: (outcome: MetaOutcome) => void): void {
    const { meta, clock } = this.#ports
    const id = this.#open.drawId()
    const entry = this.#entryOf(id, command)
    if ('kind' in entry) clock.after(0, () => done(entry))
    else this.#open.begin(id, entry, meta.outcomes.count, done)
  }

  answered(id: string, outcome: MetaOutcome): void {
    this.#open.end(id, outcome)
  }

  replaced(): void {
    for (const [id, base] of this.#open.notes()) {
      const outcome = this.#ports.meta.outcomes.of(id, base)
      if (outcome !== undefined) this.#open.end(id, outcome)
    }
  }

  /** Tells the outcomes of this turn. */
  settle(): void {
    this.#open.settle()
  }

  /** The command for the log, or the outcome if it needs none. */
  #entryOf(id: string, command: MetaCommand): Argv | MetaOutcome {
    const { meta, levelsOf, clock } = this.#ports
    const { map } = meta
    if (map.epoch === 0)
      return { kind: 'no-leader', reason: 'this node has no map of the cluster yet' }
    if (this.#open.size >= OPEN_MAX)
      return { kind: 'no-leader', reason: `${OPEN_MAX} requests wait for the meta shard` }
    const fault = shapeFault(command.kind, command)
    if (fault !== null) return refused(fault)
    if (map.level < ELASTIC_LEVEL) {
      if (command.kind === 'HOLD') return this.#holdAtFirstLevel(id, command.isHeld)
      // A build of level 1 may be running. It must find no command in the log that it does not know.
      const result = applyCommand(map, command, clock.now())
      if (typeof result === 'string')
        return refused(
          command.kind === 'LEVEL' ? result : `${result}: ${levelAdvice(map, levelsOf)}`,
        )
      if (result.map === map) return { kind: 'done', id: 0 }
    }
    const entry = requestCommand(id, meta.outcomes.count, command)
    return entry.end > REQUEST_BYTES_MAX
      ? refused(`a request may have at most ${REQUEST_BYTES_MAX} bytes`)
      : entry
  }

  /** Builds of level 1 store all fields of a node that is registered, those that they do not know too. */
  #holdAtFirstLevel(id: string, isHeld: boolean): Argv | MetaOutcome {
    const { nodes } = this.#ports.meta.map
    const own = nodes.get(this.#ports.self)
    if (own === undefined) return refused('this node is not a member')
    const serial =
      [...nodes.values()].reduce((last, { hold }) => Math.max(last, hold?.serial ?? 0), 0) + 1
    return registerCommand({ ...plainInfo(own), hold: { id, serial, isHeld } })
  }
}

function refused(reason: string): MetaOutcome {
  return { kind: 'refused', reason }
}
