// BullMQ's objects for the queue of one flow.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq'
import { Cluster } from 'ioredis'
import { addresses, clusterOptions, isCluster, options, queueName } from '../connection.mjs'
import { reaches } from '../flows.mjs'

const connection = isCluster ? new Cluster(addresses, clusterOptions) : options

/**
 * BullMQ's `close` can hang on any cluster, Redis too, if it is called in the turn in which the worker first waits for a job:
 * the wait reopens the connection whose end `close` awaits. Replies that arrive together bring the two into one turn.
 */
class LateClosingWorker extends Worker {
  async close(force) {
    await nextTurn()
    return super.close(force)
  }
}

export function open(scope) {
  const name = queueName(scope.name)
  const queue = scope.keep(new Queue(name, { connection }))
  return {
    queue,
    /** Without `processor`, the flow takes jobs itself. */
    work: (processor, more) =>
      scope.keep(new LateClosingWorker(name, processor, { connection, ...more })),
    /** From the first event of the queue on. */
    events: () => scope.keep(new QueueEvents(name, { connection, lastEventId: '0' })),
    producer: () => scope.keep(new FlowProducer({ connection })),
    /** Waits until the queue has so many jobs in these states. */
    counts: wanted => reaches(() => queue.getJobCounts(...Object.keys(wanted)), wanted),
  }
}

/** Jobs for `addBulk` whose data is `{ n }`. */
export function jobsOf(ns, opts = {}) {
  return ns.map(n => ({ name: 'job', data: { n }, opts }))
}
