// A standalone broker whose reports a test reads, beside the commands that must agree with them.

import assert from 'node:assert/strict'
import { DELIVERY_LEVEL } from '../../../../src/base/level.ts'
import * as reports from '../../../../src/broker/queue-monitor/reports.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { DeliveryCounters } from '../../../../src/machine/stream/delivery/counters.ts'
import { plain } from '../../machine/run.ts'
import { Rig, type RigClient } from '../rig.ts'

export class QueueRig extends Rig {
  /** The client that asks. */
  asker: RigClient = this.client()

  constructor(level = DELIVERY_LEVEL) {
    super({ clusterEnabled: false, level })
    this.shard().machine.counters = new DeliveryCounters(() => {})
    this.broker.topologyChanged()
  }

  /** @param line words with spaces between them. `more` are further words, as latin1 text */
  reply(line: string, ...more: readonly string[]): Reply {
    const { answers } = this.asker
    this.asker.send(...[...line.split(' '), ...more].map(word => Buffer.from(word, 'latin1')))
    this.clock.turn()
    const answer = answers.pop()
    assert.ok(answer !== undefined, `no answer to ${line}`)
    return answer.reply
  }

  /** The reply as a plain value, also an error. */
  ask(line: string, ...more: readonly string[]): unknown {
    return plain(this.reply(line, ...more))
  }

  /** Runs commands that must succeed. */
  run(...lines: readonly string[]): void {
    for (const line of lines) this.#succeed(line)
  }

  #succeed(line: string): Reply {
    const reply = this.reply(line.trim())
    assert.ok(reply.kind !== 'error', `${line}: ${plain(reply)}`)
    return reply
  }

  /** Lets time pass a second at a time, so that every step of the history is taken. */
  pass(seconds: number, each: () => void = () => {}): void {
    for (let i = 0; i < seconds; i += 1) {
      each()
      this.clock.advance(1_000)
    }
  }

  /** From now on a new user with these rules asks. */
  become(name: string, rules: string): void {
    this.asker = this.client()
    this.run(`ACL SETUSER ${name} on nopass ${rules}`, `AUTH ${name} x`)
  }

  queues(options = ''): reports.QueuePage {
    return reports.QUEUE_PAGE.read(this.#succeed(`SLOTCAST QUEUES ${options}`))
  }

  groups(options: string): readonly reports.GroupSummary[] {
    return reports.GROUPS.read(this.#succeed(`SLOTCAST GROUPS ${options}`)).groups
  }

  findings(options = ''): reports.Findings {
    return reports.FINDINGS.read(this.#succeed(`SLOTCAST FINDINGS ${options}`))
  }

  overview(): reports.Overview {
    return reports.OVERVIEW.read(this.#succeed('SLOTCAST OVERVIEW'))
  }

  history(options = ''): reports.History {
    return reports.HISTORY.read(this.#succeed(`SLOTCAST HISTORY ${options}`))
  }

  /** Each finding as its cause, count and consumer. */
  causes(): string[] {
    return this.findings().findings.map(({ cause, count, consumer }) =>
      `${cause} ${count} ${consumer ?? ''}`.trim(),
    )
  }
}
