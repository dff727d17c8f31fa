// What servers and the node's own commands see of forwarding (docs/internals/decisions/0020).

import type { Argv } from '../../base/argv.ts'
import type { ListenerName } from '../../base/listener.ts'
import type { NodeId } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { Account } from '../acl/account.ts'

/** The client for which a command runs. A `Session` is one. */
export type ForwardCaller = {
  readonly account: Account
  /** Remote `host:port`. */
  readonly address: string
  readonly listener?: ListenerName
  /** The trace context of its request (`traceparentOf`). Absent or empty: there is none. */
  readonly traceparent?: string
}

/** `leader`: the node that serves the keys of the command; this node if it has none. */
export type ForwardTarget = { readonly node: NodeId } | 'leader'

/** Ends a command that has no reply yet. A wait ends on the other node too. A write may take effect all the same. */
export type Cancel = () => void

export interface ForwarderPort {
  /**
   * Runs a command on `target` as the user of `caller`, with the rights, quotas and audit log of that node. `argv` is
   * copied, and runs in `argv.database`.
   *
   * @param done is called once, never within this call, and not after a cancel. A failure is an error reply: TRYAGAIN
   *             or CLUSTERDOWN if the command has had no effect, INDOUBT if it may have had one
   */
  execute(
    caller: ForwardCaller,
    target: ForwardTarget,
    argv: Argv,
    done: (reply: Reply) => void,
  ): Cancel
}
