// A client's connection to a simulated node, with a server of its own in between.
//
// The client's end counts as a machine of its own: its link to the node can be
// slow or cut. What was sent on a connection that broke may have been done.

import { Argv } from '../../src/base/argv.ts'
import type { NodeId } from '../../src/base/types.ts'
import type { Broker } from '../../src/broker/broker.ts'
import type { ProducerMark } from '../../src/broker/ports.ts'
import type { Session } from '../../src/broker/sessions/session.ts'
import { isError } from '../../src/machine/command.ts'
import type { Process } from './host.ts'
import type { Links } from './links.ts'
import { type Plain, plainOf, Refused } from './plain.ts'
import type { Scheduler } from './scheduler.ts'

/** A node as clients reach it. */
export type Front = { readonly process: Process; readonly broker: Broker }

/** Bytes only where a word is no text. */
export type ArgvBuilder = readonly (string | Buffer)[]

export interface ConnectionListener {
  reply(tag: number, reply: Plain): void
  /** Nothing comes on this connection any more. */
  closed(): void
}

type Waiting = {
  readonly args: ArgvBuilder
  readonly tag: number
  readonly producer: ProducerMark | null
}

/** Null: the node does not know the user yet. */
function accountOf({ access }: Broker, user: string, address: string) {
  const source = { object: 'GRPC', client: `addr=${address}`, address, server: 'grpc' }
  const credentials = { name: user, password: Buffer.from('any') }
  const account = access.identify({ credentials, certificateUser: null, ...source }, () => {})
  return isError(account) ? null : account
}

export class Connection {
  readonly node: NodeId
  readonly #scheduler: Scheduler
  readonly #links: Links
  readonly #client: number
  readonly #front: Front
  readonly #listener: ConnectionListener
  #session: Session | null = null
  /** What the server has read but may not hand on yet. */
  readonly #waiting: Waiting[] = []
  /** What was refused first between a MULTI and its EXEC, by the ticket of the EXEC. */
  readonly #refusals = new Map<number, Refused>()
  #paused = false
  #open = true

  constructor(
    scheduler: Scheduler,
    links: Links,
    client: number,
    front: Front,
    listener: ConnectionListener,
    server: 'resp' | 'grpc' = 'resp',
    user: string | null = null,
  ) {
    this.#scheduler = scheduler
    this.#links = links
    this.#client = client
    this.#front = front
    this.#listener = listener
    this.node = front.process.node
    this.#toNode(64, () => {
      const address = `10.0.1.${client % 250}:${client}`
      // Earlier builds call it `door`.
      const named = { server, door: server }
      const account = user === null ? null : accountOf(front.broker, user, address)
      if (user !== null && account === null) {
        this.#dismiss()
        return
      }
      const where = { address, localAddress: '10.0.0.1:1' }
      const options = { ...named, ...where, ordered: true, ...(account && { account }) }
      const { noSlots } = front.broker
      this.#session = front.broker.connect(
        {
          answer: (tag, reply) => {
            if (server === 'resp' && reply.kind === 'error' && noSlots?.hangsUp(reply))
              this.#dismiss()
            else this.#take(tag, plainOf(reply))
          },
          resume: () => this.#resume(),
          close: () => (noSlots === null ? this.hangUp() : this.#dismiss()),
        },
        options,
      )
    })
  }

  get open(): boolean {
    return this.#open
  }

  send(args: ArgvBuilder, tag: number, producer: ProducerMark | null): void {
    if (!this.#open) return
    const bytes = args.reduce((sum, word) => sum + word.length + 10, 0)
    this.#toNode(bytes, () => {
      this.#waiting.push({ args, tag, producer })
      this.#resumeWaiting()
    })
  }

  /** Sends a whole transaction at once; it is answered by its EXEC, or by why that cannot be. */
  sendTransaction(
    commands: readonly ArgvBuilder[],
    tag: number,
    producer: ProducerMark | null,
  ): void {
    if (!this.#open) return
    const queued = [['MULTI'], ...commands].map(args => ({
      args,
      tag: -tag,
      producer: null,
    }))
    const bytes = commands.flat().reduce((sum, word) => sum + word.length + 10, 50)
    this.#toNode(bytes, () => {
      this.#waiting.push(...queued, { args: ['EXEC'], tag, producer })
      this.#resumeWaiting()
    })
  }

  /** The client goes away; what it asked for may still happen. */
  hangUp(): void {
    if (!this.#open) return
    this.#open = false
    this.#toNode(1, () => {
      if (this.#session !== null) this.#front.broker.disconnect(this.#session)
    })
  }

  /** The node's process died. The client hears of it if the link works. */
  broken(): void {
    if (!this.#open) return
    this.#links.carry(this.node, this.#client, 1, true, () => this.#closed())
  }

  /** The node closes the connection, after the replies so far. */
  #dismiss(): void {
    if (this.#session !== null) this.#front.broker.disconnect(this.#session)
    this.broken()
  }

  #closed(): void {
    if (!this.#open) return
    this.#open = false
    this.#listener.closed()
  }

  #toNode(bytes: number, arrive: () => void): void {
    this.#links.carry(this.#client, this.node, bytes, true, () =>
      this.#front.process.deliver(0, 'client', arrive),
    )
  }

  #take(tag: number, reply: Plain): void {
    if (tag < 0) {
      if (reply instanceof Refused && !this.#refusals.has(-tag)) this.#refusals.set(-tag, reply)
      return
    }
    const refusal = this.#refusals.get(tag)
    this.#refusals.delete(tag)
    this.#answer(tag, refusal ?? reply)
  }

  #answer(tag: number, reply: Plain): void {
    this.#links.carry(this.node, this.#client, 100, true, () => {
      if (this.#open) this.#listener.reply(tag, reply)
    })
  }

  #resume(): void {
    this.#paused = false
    this.#resumeWaiting()
  }

  #resumeWaiting(): void {
    const session = this.#session
    while (!this.#paused && session !== null && !session.closed) {
      const next = this.#waiting.shift()
      if (next === undefined) return
      this.#scheduler.noteText(String(next.args[0]))
      const more = this.#front.broker.execute(
        session,
        Argv.of(...next.args),
        next.tag,
        next.producer,
      )
      if (!more) this.#paused = true
    }
  }
}
