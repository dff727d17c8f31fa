// One message on its way to the subscribers of this node.
//
// One object is filled again for each message, so a message makes no garbage. Channel and payload are ranges of the
// bytes that the message came in. Each server encodes the message once and keeps the result here for its other
// subscribers.

import type { Argv } from '../../base/argv.ts'
import type { NodeId } from '../../base/types.ts'

export type PublicationKind = 'message' | 'pmessage' | 'smessage'

const EMPTY = Buffer.alloc(0)

export class Publication {
  kind: PublicationKind = 'message'
  /** The pattern that matched. Only a pmessage has one. */
  pattern: Buffer = EMPTY
  source: Buffer = EMPTY
  channelFrom = 0
  channelTo = 0
  payloadFrom = 0
  payloadTo = 0
  /** The node that the message was published on. */
  origin: NodeId = 0
  /**
   * Number of the message among those that were published on this channel at `origin`. A subscriber that sees a gap
   * has missed as many messages. If the number does not rise, counting has started again, and some may be missed.
   */
  sequence = 0
  /** How many subscribers get it in this form. */
  receivers = 1
  /** The message as the RESP server encoded it. `respBytes` is 0 before that. */
  resp: Buffer = EMPTY
  respBytes = 0
  /** The message as the gRPC server encoded it, in a buffer of its own. Empty before that. */
  grpc: Buffer = EMPTY

  /** Reuses this message for another kind of subscription. */
  as(kind: PublicationKind, pattern: Buffer = EMPTY): this {
    this.kind = kind
    this.pattern = pattern
    this.respBytes = 0
    this.grpc = EMPTY
    return this
  }

  /** Takes channel and payload from the arguments of a PUBLISH. */
  fill(argv: Argv): void {
    this.source = argv.buffer
    this.channelFrom = argv.from(1)
    this.channelTo = argv.to(1)
    this.payloadFrom = argv.from(2)
    this.payloadTo = argv.to(2)
  }

  /** Empties the message, so that it keeps no bytes in memory. */
  clear(): void {
    this.source = EMPTY
    this.channelFrom = 0
    this.channelTo = 0
    this.payloadFrom = 0
    this.payloadTo = 0
    this.sequence = 0
    this.resp = EMPTY
    this.respBytes = 0
    this.grpc = EMPTY
  }
}
