// A broadcast channel and sharded ones. Faults may drop messages, but none arrives twice, and each subscription comes
// back by itself to whole runs of messages in order.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, DeadlineError, InDoubtError } from '../../../../src/client/index.ts'
import { PATIENCE_MS, type Stage } from '../stage.ts'
import type { Workload } from '../workload.ts'

const REST_MS = 150
const RUN = 10
/** More messages than are published during the longest fault. */
const REMEMBERED = 2_000

async function startChannel(
  stage: Stage,
  from: Client,
  to: Client,
  name: string,
  sharded: boolean,
) {
  const subscription = to.subscribe(sharded ? { sharded: [name] } : { channels: [name] })
  await subscription.ready
  const recent = new Uint32Array(REMEMBERED)
  let [sent, heard, last, inOrder] = [0, 0, 0, 0]
  const listen = async (): Promise<void> => {
    for await (const event of subscription) {
      if (event.type === 'gap') continue
      const number = Number(event.text)
      assert.ok(number >= 1 && number <= sent, `nobody published ${event.text}`)
      assert.notEqual(recent[number % REMEMBERED], number, `message ${number} came twice`)
      recent[number % REMEMBERED] = number
      inOrder = number === last + 1 ? inOrder + 1 : 0
      last = number
      heard += 1
    }
  }
  const publishRun = async (): Promise<void> => {
    for (inOrder = 0; inOrder < RUN; await sleep(REST_MS)) {
      sent += 1
      await from.publish(name, sent, { sharded }).catch(error => {
        if (!(error instanceof InDoubtError || error instanceof DeadlineError)) throw error
      })
    }
  }
  void stage.watch(`the subscriber of ${name}`, listen())
  stage.repeat(`messages on ${name}`, { restMs: 0, limitMs: PATIENCE_MS }, publishRun)
  return (): string => `${heard} of ${sent} on ${name}`
}

export const pubsub: Workload = async (stage, { fixed, moving }, random) => {
  const [from, to] = [await stage.connect(), await stage.connect()]
  const tallies = [
    await startChannel(stage, from, to, 'broadcast', false),
    await startChannel(stage, from, to, `${random.pick(fixed)}sharded`, true),
    await startChannel(stage, from, to, `${moving}sharded`, true),
  ]
  return async () => tallies.map(tally => tally()).join('; ')
}
