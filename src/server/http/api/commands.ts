// Runs the commands of one request as its user, on whichever node serves them, and within a time.

import type { Arg, Value } from '../../../api/value.ts'
import { Argv } from '../../../base/argv.ts'
import {
  JOBS_LEVEL,
  PARTITIONS_LEVEL,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
} from '../../../base/level.ts'
import type { Ms, NodeId } from '../../../base/types.ts'
import type { Cancel, ForwardCaller, ForwardTarget } from '../../../broker/forwarding/port.ts'
import { unanswered } from '../../../broker/forwarding/refusals.ts'
import type { JobCaller } from '../../../broker/jobs/commands.ts'
import type { Done, JobService } from '../../../broker/jobs/job-service.ts'
import { isError } from '../../../machine/command.ts'
import { commandTooLarge } from '../../../machine/replies/refusals.ts'
import type { ErrorReply, Reply } from '../../../machine/replies/reply.ts'
import type { BrokerPort } from '../../broker-port.ts'
import { isTooLarge } from '../http-session.ts'
import { CommandFault, HttpFault, isUnavailable } from './faults.ts'
import { plainOf } from './replies.ts'

/** How long a command may take, and what is known of it afterwards. */
type CommandTimeout = { readonly ms: Ms; readonly onlyReads: boolean }

/** For reads. An election usually fits into this time. */
const READ: CommandTimeout = { ms: 2_000, onlyReads: true }
/** The part of one node in a response about all nodes. */
const PART: CommandTimeout = { ms: 1_500, onlyReads: true }
/** For commands that ask other nodes themselves, and have their own time for that. */
const REPORT: CommandTimeout = { ms: 10_000, onlyReads: true }
/** Longer than the search for a leader, so that a change that has found none is known to have had no effect. */
const CHANGE: CommandTimeout = { ms: 10_000, onlyReads: false }

type JobCall<T> = (jobs: JobService, caller: JobCaller, done: Done<T>) => Cancel

export type NamedNode = { readonly id: NodeId; readonly name: string }

/** The answers of several nodes. `missing` names those that gave none. */
export type NodeAnswers<T> = {
  readonly parts: readonly { readonly node: string; readonly value: T }[]
  readonly missing: string[]
}

/** The methods that run a command reject with CommandFault. Without `node`, the leader of its key runs it. */
export class Commands {
  readonly broker: BrokerPort
  readonly caller: ForwardCaller
  /** Each ends a command that has no reply yet. */
  readonly #open = new Set<() => void>()
  #isCancelled = false

  constructor(broker: BrokerPort, caller: ForwardCaller) {
    this.broker = broker
    this.caller = caller
  }

  /** A no is noted nowhere. */
  allows(args: readonly Arg[]): boolean {
    return this.broker.access.allows(this.caller.account, args)
  }

  async read(args: readonly Arg[], node?: NamedNode): Promise<Value> {
    return plainOf(await this.readReply(args, node))
  }

  /** For replies that are too large to convert as a whole. */
  readReply(args: readonly Arg[], node?: NamedNode): Promise<Reply> {
    return this.#run(args, node, node === undefined ? READ : PART)
  }

  /** Runs a subcommand of SLOTCAST that changes nothing. It runs here, since its key may have no leader. */
  async report(args: readonly Arg[]): Promise<Value> {
    const self = this.broker.map().nodes.get(this.broker.self.id)
    return plainOf(await this.#run(['SLOTCAST', ...args], self, REPORT))
  }

  async change(args: readonly Arg[], node?: NamedNode): Promise<Value> {
    return plainOf(await this.#run(args, node, CHANGE))
  }

  /** Whether the cluster's version has the calls on jobs. */
  get hasJobs(): boolean {
    return this.broker.map().level >= JOBS_LEVEL
  }

  get sharesQueues(): boolean {
    return this.broker.map().level >= SHARED_QUEUES_LEVEL
  }

  get hasTables(): boolean {
    return this.broker.map().level >= TABLE_LEVEL
  }

  get hasPartitions(): boolean {
    return this.broker.map().level >= PARTITIONS_LEVEL
  }

  /** @param waitMs how long the call blocks on purpose */
  readJobs<T>(call: JobCall<T>, waitMs: Ms = 0): Promise<T> {
    return this.#onJobs(call, { ...READ, ms: READ.ms + waitMs })
  }

  changeJobs<T>(call: JobCall<T>, ms = CHANGE.ms): Promise<T> {
    return this.#onJobs(call, { ...CHANGE, ms })
  }

  /** The nodes of the cluster. */
  get nodes(): NamedNode[] {
    return [...this.broker.map().nodes.values()]
  }

  /** @throws HttpFault */
  nodeNamed(name: string): NamedNode {
    const node = this.nodes.find(each => each.name === name)
    if (node === undefined) throw new HttpFault(404, `there is no node ${name}`)
    return node
  }

  /** Asks all `nodes` at once. */
  async onEach<T>(
    ask: (node: NamedNode) => Promise<T>,
    nodes = this.nodes,
  ): Promise<NodeAnswers<T>> {
    const missing: string[] = []
    const answers = nodes.map(node =>
      ask(node).then(
        value => [{ node: node.name, value }],
        error => {
          if (!isUnavailable(error)) throw error
          missing.push(node.name)
          return []
        },
      ),
    )
    return { parts: (await Promise.all(answers)).flat(), missing: missing.sort() }
  }

  /** Ends the commands in progress, and refuses further ones. */
  cancel(): void {
    this.#isCancelled = true
    for (const end of [...this.#open]) end()
  }

  #run(args: readonly Arg[], node: NamedNode | undefined, timeout: CommandTimeout): Promise<Reply> {
    const target: ForwardTarget = node === undefined ? 'leader' : { node: node.id }
    if (isTooLarge(args)) return Promise.reject(new CommandFault(commandTooLarge))
    return this.#within<Reply>(timeout, node, done =>
      this.broker.forwarder.execute(this.caller, target, Argv.from(args), done),
    )
  }

  #onJobs<T>(call: JobCall<T>, timeout: CommandTimeout): Promise<T> {
    const caller = { ...this.caller, database: 0 }
    return this.#within<T>(timeout, undefined, done => call(this.broker.jobs, caller, done))
  }

  #within<T>(
    timeout: CommandTimeout,
    node: NamedNode | undefined,
    begin: (done: Done<T>) => Cancel,
  ): Promise<T> {
    const silence = (): ErrorReply =>
      unanswered(`${node?.name ?? 'the leader'} has not answered in time`, timeout.onlyReads)
    if (this.#isCancelled) return Promise.reject(new CommandFault(silence()))
    return new Promise((resolve, reject) => {
      const finish: Done<T> = outcome => {
        clearTimeout(timer)
        this.#open.delete(end)
        if (isError(outcome)) reject(new CommandFault(outcome))
        else resolve(outcome)
      }
      const cancel = begin(finish)
      const end = (): void => {
        cancel()
        finish(silence())
      }
      const timer = setTimeout(end, timeout.ms).unref()
      this.#open.add(end)
    })
  }
}
