// A queue on one machine at the version of tables, whose followers must stay equal.

import { LEVELS } from '../../../src/base/level.ts'
import { Prng } from '../../sim/prng.ts'
import { deliveredOf, mapOf } from './answers.ts'
import { Followers } from './followers.ts'
import { Leader } from './leader.ts'

export const DAY = 86_400_000

export class TableQueue extends Leader {
  readonly followers: Followers

  constructor(seed = 'table', cutChance = 0.05) {
    super()
    this.level = LEVELS.max
    this.followers = new Followers(this, new Prng(seed), cutChance)
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
    this.run('XGROUP CREATE q workers 0 MKSTREAM')
    this.run(`XGROUP CFGSET q workers LEASE ${300 * DAY} MAXDELIVERIES 2 ORDERBY order`)
    this.run('XCFGSET q MAXLEN 0 ACKED')
  }

  add(id, { ms = 1_000, options = '', fields = '', data = '1', word = 'TABLE' } = {}) {
    return this.run(`XADD q JOB ${ms} ${word} ${options} * data ${data} id ${id} ${fields}`)
  }

  take() {
    return deliveredOf(this.run('XREADGROUP GROUP workers w COUNT 1 STREAMS q >'))[0]?.id
  }

  finish() {
    return this.run(`XACK q workers ${this.take()}`)
  }

  job(id) {
    return mapOf(this.run(`XJOB GET q ID ${id}`))
  }

  get table() {
    return this.machine.keyspace.inspect('{q}:@jobs')
  }

  pass(ms) {
    this.passUntil(this.now + ms)
  }

  /** The ids of the done jobs, page by page. */
  done(count, order = '') {
    const ids = []
    let cursor = '0'
    do {
      const [next, jobs] = this.run(`XJOB LIST q done ${cursor} ${count} ${order}`)
      for (const job of jobs) ids.push(mapOf(job).id)
      cursor = next
    } while (cursor !== '0')
    return ids
  }
}
