// A scenario with callers of JobService. They use a follower, so that all is forwarded.

import { callJobs, SimWorker } from './job-callers.ts'
import { RedisClient } from './redis-client.ts'
import { Scenario } from './scenario.ts'

export class Site extends Scenario {
  at = this.followers()[0]
  #names = 0

  begin(method, request = {}) {
    const outcomes = []
    callJobs(this.cluster, this.at, method, { queue: 'q', ...request }, each => outcomes.push(each))
    return () => {
      this.until(method, () => outcomes.length > 0)
      return outcomes[0]
    }
  }

  call(method, request = {}) {
    return this.begin(method, request)()
  }

  put(jobs, more = {}) {
    return this.call('add', { jobs: jobs.map(jobOf), ...more })
  }

  on(method, name) {
    return this.call(method, { by: 'id', name })
  }

  worker(open = {}, node = () => this.at) {
    const worker = new SimWorker(
      this.cluster,
      { queues: ['q'], worker: `w${++this.#names}`, ...open },
      node,
    )
    this.until('the worker is ready', () => worker.isReady || worker.endings.length > 0)
    return worker
  }

  nth(worker, count) {
    this.until(`job ${count}`, () => worker.jobs.length >= count)
    return worker.jobs[count - 1]
  }

  get leaders() {
    const replicas = this.cluster.machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
    return replicas.filter(({ isLeader, shard }) => isLeader && shard > 0)
  }

  get entryCount() {
    return this.leaders.reduce((sum, { applied }) => sum + applied, 0)
  }

  redis(line) {
    return new RedisClient(this, this.leader()).ask(line)
  }
}

export const jobOf = job => ({ ...job, data: Buffer.from(job.data ?? '1') })
export const numbered = count => Array.from({ length: count }, (_, i) => ({ data: `${i}` }))
