// Runs a command for a client on any node of the cluster (docs/internals/decisions/0020).
//
// A command is sent again only after a reply that says that it did not run.

import { Argv } from '../../base/argv.ts'
import type { Faults } from '../../base/faults.ts'
import { fitsEntry } from '../../base/multibulk.ts'
import { NO_NODE, type NodeId } from '../../base/types.ts'
import { commandTooLarge } from '../../machine/replies/refusals.ts'
import { type ErrorReply, internalError, type Reply } from '../../machine/replies/reply.ts'
import { NO_KEYS } from '../../topology/route.ts'
import type { Account } from '../acl/account.ts'
import type { Users } from '../acl/users.ts'
import type { Command, CommandIndex } from '../dispatch/command-index.ts'
import type { Router } from '../dispatch/router.ts'
import type { BrokerPorts } from '../ports.ts'
import { protectedMode, slotIsMoving } from '../refusals.ts'
import { BYTES_MAX, COMMANDS_MAX } from './bounds.ts'
import { LEADER_TIMEOUT_MS, LeaderRetry } from './leader-retry.ts'
import { ForwardingPeers } from './peers.ts'
import type { Pipeline, PipelinePort } from './pipeline.ts'
import { PipelineRun } from './pipeline-run.ts'
import type { Cancel, ForwardCaller, ForwarderPort, ForwardTarget } from './port.ts'
import {
  loginEnded,
  noLeader,
  noSuchNode,
  notForwarded,
  tooManyForwarded,
  usersBehind,
} from './refusals.ts'
import { encodeRequest, type ForwardedRequest } from './request-codec.ts'
import { runForwarded, type SessionPort } from './runner.ts'

export type ForwarderPorts = Pick<
  BrokerPorts,
  'self' | 'directory' | 'options' | 'clock' | 'random' | 'metrics'
> & {
  readonly users: Users
  readonly faults: Faults
  readonly index: CommandIndex
  readonly router: Router
  readonly broker: SessionPort
}

/** A command from `execute` until its reply. */
type Forwarded = {
  readonly caller: Required<ForwardCaller>
  readonly target: ForwardTarget
  readonly argv: Argv
  readonly done: (reply: Reply) => void
  /** Ends the current attempt. */
  cancel: Cancel | null
  readonly retry: LeaderRetry
}

export class Forwarder implements ForwarderPort, PipelinePort {
  /** The exchange with other nodes. The node connects it with its links. */
  readonly peers: ForwardingPeers
  readonly #ports: ForwarderPorts
  /** Forwarded commands that are neither answered nor cancelled. */
  readonly #inFlight = new Set<Forwarded>()
  /** Total size of the commands in `#inFlight`. New ones are refused above BYTES_MAX. */
  #inFlightBytes = 0

  constructor(ports: ForwarderPorts) {
    this.#ports = ports
    this.peers = new ForwardingPeers({
      ...ports,
      run: (peer, request, done) => this.#serve(peer, request, done),
    })
  }

  execute(
    client: ForwardCaller,
    target: ForwardTarget,
    given: Argv,
    done: Forwarded['done'],
  ): Cancel {
    const refusal = this.#excess(given)
    const argv = refusal === null ? given.copy() : new Argv()
    // A session may serve another client later.
    const { account, address, listener, traceparent = '' } = client
    const caller = { account, address, listener, traceparent }
    const retry = new LeaderRetry(this.#ports.clock)
    const forwarded: Forwarded = { caller, target, argv, done, cancel: null, retry }
    this.#inFlight.add(forwarded)
    this.#inFlightBytes += argv.end
    // The caller may be a command that the dispatcher is running.
    if (refusal === null) this.#ports.clock.soon(() => this.#attempt(forwarded, NO_NODE))
    else this.#finish(forwarded, refusal)
    return () => {
      if (!this.#close(forwarded)) return
      retry.cancel()
      forwarded.cancel?.()
    }
  }

  /**
   * Like `execute` for the leader, but `argv` must not change. If this node leads, the command begins at once and takes
   * none of the room for forwarded ones.
   */
  atLeader(caller: ForwardCaller, argv: Argv, done: Forwarded['done']): Cancel {
    const { self, broker, clock } = this.#ports
    if (this.leaderOf(argv) !== self) return this.execute(caller, 'leader', argv, done)
    let cancel: Cancel | null = runForwarded(broker, caller, self, argv, reply =>
      clock.soon(() => {
        if (cancel === null) return
        if (reply.kind === 'error' && isMisdirected(reply))
          cancel = this.execute(caller, 'leader', argv, done)
        else done(reply)
      }),
    )
    return () => {
      cancel?.()
      cancel = null
    }
  }

  /** NO_NODE: none is known that is up. */
  leaderOf(argv: Argv): NodeId {
    const command = this.#ports.index.find(argv)
    return 'kind' in command ? this.#ports.self : this.#leaderOf(command, argv)
  }

  pipeline(
    caller: ForwardCaller,
    node: NodeId,
    pipeline: Pipeline,
    onlyReads: boolean,
    done: Forwarded['done'],
  ): Cancel {
    const { self, users } = this.#ports
    const { account, address, listener } = caller
    const refusal = node === self ? null : this.peers.refusal(node)
    if (account.user === null || refusal !== null) {
      done(refusal ?? users.refusal)
      return () => {}
    }
    if (node === self) return this.#runPipeline(caller, self, pipeline, done)
    const login = { name: account.user.name, proof: account.proof, version: users.version }
    const body = encodeRequest({
      login,
      address,
      listener,
      traceparent: '',
      argv: new Argv(),
      pipeline,
    })
    return this.peers.request({ peer: node, body, onlyReads, done })
  }

  #runPipeline(
    caller: ForwardCaller,
    via: NodeId,
    pipeline: Pipeline,
    done: Forwarded['done'],
  ): Cancel {
    const run = new PipelineRun(this.#ports, caller, via, pipeline, done)
    run.resume()
    return () => run.cancel()
  }

  /** The refusal if this node has no room for `argv`, or null. */
  #excess(argv: Argv): Reply | null {
    if (!fitsEntry(argv)) return commandTooLarge
    const bytes = this.#inFlightBytes + argv.end - argv.start
    return this.#inFlight.size >= COMMANDS_MAX || bytes > BYTES_MAX ? tooManyForwarded : null
  }

  /** @returns whether it was open */
  #close(forwarded: Forwarded): boolean {
    if (!this.#inFlight.delete(forwarded)) return false
    this.#inFlightBytes -= forwarded.argv.end
    return true
  }

  /** @param named the leader that a redirect has named, or NO_NODE */
  #attempt(forwarded: Forwarded, named: NodeId): void {
    if (!this.#inFlight.has(forwarded)) return
    try {
      const reply = this.#send(forwarded, named)
      if (reply !== null) this.#answered(forwarded, reply)
    } catch (error) {
      this.#ports.faults.survive(error, 'forwarding')
      this.#finish(forwarded, internalError)
    }
  }

  /** @returns the refusal, or null: the command is on its way */
  #send(forwarded: Forwarded, named: NodeId): Reply | null {
    const { self, clock, index, directory, users, broker } = this.#ports
    const { caller, target, argv } = forwarded
    const { user } = caller.account
    if (user === null) return users.refusal
    const command = index.find(argv)
    if ('kind' in command) return command
    const refusal = notForwarded(command)
    if (refusal !== null) return refusal
    const node = target === 'leader' ? named || this.#leaderOf(command, argv) : target.node
    if (node === NO_NODE && target === 'leader') return noLeader
    const sentAt = clock.monotonic()
    const done = (reply: Reply): void => {
      // The command has waited for data at a leader, so the search for the next one gets the full time.
      if (clock.monotonic() - sentAt > LEADER_TIMEOUT_MS) forwarded.retry.reset()
      this.#answered(forwarded, reply)
    }
    if (node === self) {
      forwarded.cancel = runForwarded(broker, caller, self, argv, done)
      return null
    }
    if (!directory.map().nodes.has(node)) return noSuchNode(node)
    const unreachable = this.peers.refusal(node)
    if (unreachable !== null) return unreachable
    const login = { name: user.name, proof: caller.account.proof, version: users.version }
    const body = encodeRequest({ ...caller, login, argv })
    forwarded.cancel = this.peers.request({ peer: node, body, onlyReads: onlyReads(command), done })
    return null
  }

  /** Runs a command that `peer` has forwarded. */
  #serve(peer: NodeId, request: ForwardedRequest, done: Forwarded['done']): Cancel {
    const { index, broker } = this.#ports
    const { address, listener, traceparent, argv, pipeline } = request
    const command = pipeline === undefined ? index.find(argv) : null
    const refusal = command === null || 'kind' in command ? command : notForwarded(command)
    const found = refusal ?? this.#accountOf(request)
    if ('kind' in found) {
      done(found)
      return () => {}
    }
    const caller = { account: found, address, listener, traceparent }
    return pipeline === undefined
      ? runForwarded(broker, caller, peer, argv, done)
      : this.#runPipeline(caller, peer, pipeline, done)
  }

  /** The user is judged by rights that are at least as new as those of the node that the client has asked. */
  #accountOf({ login, address }: ForwardedRequest): Account | ErrorReply {
    const { users } = this.#ports
    if (users.isLoading || users.version < login.version) return usersBehind
    if (users.isClosedTo(address)) return protectedMode
    return users.withLogin(login) ?? loginEnded
  }

  /** NO_NODE: no leader is known that is up. This node answers commands without a slot. */
  #leaderOf(command: Command, argv: Argv): NodeId {
    const { self, router, directory, options } = this.#ports
    const slot = router.slotOf(command, argv)
    const isRouted = options.mode !== 'standalone'
    if (!isRouted || slot === NO_KEYS || router.misplaced(slot) !== null) return self
    const leader = directory.leaderOf(router.ownerOf(slot))
    return directory.isDown?.(leader) === true ? NO_NODE : leader
  }

  #answered(forwarded: Forwarded, reply: Reply): void {
    forwarded.cancel = null
    if (forwarded.target !== 'leader' || reply.kind !== 'error' || !isMisdirected(reply)) {
      this.#finish(forwarded, reply)
      return
    }
    const leader = reply.redirect?.leader ?? NO_NODE
    const named = this.#ports.directory.isDown?.(leader) === true ? NO_NODE : leader
    if (!forwarded.retry.schedule(() => this.#attempt(forwarded, named), named !== NO_NODE))
      this.#finish(forwarded, reply.redirect === undefined ? reply : noLeader)
  }

  /** The reply may come from within a replica, where the caller must not act. */
  #finish(forwarded: Forwarded, reply: Reply): void {
    const { clock, faults } = this.#ports
    clock.soon(() => {
      try {
        if (this.#close(forwarded)) forwarded.done(reply)
      } catch (error) {
        faults.survive(error, 'the reply to a forwarded command')
      }
    })
  }
}

/** Whether the command did not run, and a leader may take it in a moment. */
function isMisdirected({ text, redirect }: ErrorReply): boolean {
  if (redirect !== undefined || text.startsWith('CLUSTERDOWN ')) return true
  return text === slotIsMoving.text || text === usersBehind.text
}

function onlyReads({ spec }: Command): boolean {
  return spec.flags.includes('readonly')
}
