// A connection to one node that sends any command and keeps the replies. It follows no redirect and is in no history.

import assert from 'node:assert/strict'
import { Argv } from '../../src/base/argv.ts'
import type { NodeId } from '../../src/base/types.ts'
import type { Session } from '../../src/broker/sessions/session.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { plain } from '../unit/machine/run.ts'
import type { Scenario } from './scenario.ts'

export class DirectSession {
  /** Replies as JSON. */
  readonly heard: string[] = []
  readonly #scenario: Scenario
  readonly #node: NodeId
  readonly session: Session

  constructor(scenario: Scenario, node: NodeId) {
    this.#scenario = scenario
    this.#node = node
    const client = {
      answer: (_tag: number, reply: Reply) => {
        this.heard.push(JSON.stringify(plain(reply)))
      },
      resume: () => {},
      close: () => {},
    }
    const options = { server: 'resp', ordered: true, address: 'a:1', localAddress: 'b:1' } as const
    const session = scenario.cluster.machine(node).node?.broker.connect(client, options)
    assert.ok(session !== undefined)
    this.session = session
  }

  get id(): number {
    return this.session.id
  }

  send(...args: readonly string[]): void {
    this.#scenario.until('it may ask', () => !this.session.paused)
    const { process, node } = this.#scenario.cluster.machine(this.#node)
    process?.run(() => node?.broker.execute(this.session, Argv.of(...args), 0, null))
  }

  /** The client closes its connection. */
  leave(): void {
    const { process, node } = this.#scenario.cluster.machine(this.#node)
    process?.run(() => node?.broker.disconnect(this.session))
  }

  /** Waits for the next reply. */
  hear(): string {
    this.#scenario.until('the session is answered', () => this.heard.length > 0)
    return this.heard.shift() ?? ''
  }
}
