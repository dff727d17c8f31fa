// Random commands on a queue with tenants and small windows, on a leader with followers.
//
//   orderly   Only what services and workers do. No job may be lost, hidden or repeated, and all limits must hold.
//   wild      Also all other commands on its keys. The turns must stay consistent, and the queue must drain.
//   forged    The queue is restored from a dump with wrong bytes first.
//
// SLOTCAST_TENANT_RUNS sets the number of runs of each kind, and SLOTCAST_SEED chooses others.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32c } from '../../src/base/crc32c.ts'
import { UNBOUNDED } from '../../src/base/grant.ts'
import { LEVELS, OWN_KEYS_LEVEL } from '../../src/base/level.ts'
import { deliverableOf } from '../../src/machine/stream/commands/job-leases.ts'
import { goesAlone, runsAlone } from '../../src/machine/stream/delivery/last-attempt.ts'
import { Stream } from '../../src/machine/stream/stream.ts'
import { compareIds, formatId } from '../../src/machine/stream/stream-id.ts'
import { turnLimits } from '../../src/machine/stream/tenants/turns.ts'
import { Prng } from '../sim/prng.ts'
import {
  deliveredOf,
  type Entry,
  entriesOf,
  itemsOf,
  mapOf,
  wordsOf,
} from '../support/delivery/answers.ts'
import { Followers } from '../support/delivery/followers.ts'
import { TenantQueue } from '../support/delivery/tenant-queue.ts'
import { IS_FULL } from '../support/full.ts'
import { StoredMachine } from '../support/memory-extents.ts'
import { runOf, withScripts } from '../support/scripts.ts'
import { useSmallTables } from '../support/small-tables.ts'
import { useSmallWindows } from '../support/small-windows.ts'
import { plain, snapshotBytes } from '../unit/machine/run.ts'
import { wire } from '../unit/machine/shard.ts'
import { assertSound } from '../unit/machine/soundness.ts'

const { SLOTCAST_TENANT_RUNS = IS_FULL ? '150' : '8', SLOTCAST_SEED = '1' } = process.env
const STEPS = 250
const TENANTS = ['a', 'a', 'a', 'b', 'b', 'c:@{', '']
const GROUPS = ['workers', 'workers', 'audit']
const BACKLOGS = ['{q}:@tenant:a', '{q}:@tenant:b']
const KEYS = ['q', '{q}:later', '{q}:dead:workers', '{q}:@jobs', ...BACKLOGS]
const UNDONE = `for i = 1, #ARGV do redis.pcall(unpack(cjson.decode(ARGV[i]))) end
  while true do end`

type Job = {
  readonly data: string
  readonly tenant: string
  readonly id: string
  readonly order: string
  readonly entry: string
  /** It was delayed, so it has no place among the others. */
  readonly isLate: boolean
  readonly startedIn: Set<string>
  readonly doneIn: Set<string>
  isRemoved: boolean
}

const seen = new Set<string>()

abstract class Run {
  readonly said: string[] = []
  protected readonly random: Prng
  protected readonly q = new TenantQueue()
  /** Null: the follower has extents, which a restored one would lack. */
  protected readonly followers: Followers | null = null
  readonly #stored = new StoredMachine()
  /** The alarms up to this time have rung before the clock went back. Only a read sets them again. */
  #latest = 0

  constructor(random: Prng, hasExtents: boolean) {
    const { q } = this
    this.random = random
    withScripts(q.machine)
    if (!hasExtents) this.followers = new Followers(q, random.fork('followers'), 0.05)
    q.onEntry = (entry, outcomes) => {
      const text = entry.payload.toString('latin1', 0, 600).replace(/^[^*]*|\r\n(\$\d+\r\n)?/g, ' ')
      this.said.push(`${q.now}${text}-> ${JSON.stringify(outcomes.map(plain)).slice(0, 300)}`)
      if (text.includes('slotcast.refill')) seen.add('refills')
      if (this.followers !== null) return this.followers.follow(entry, outcomes)
      const own = []
      this.#stored.machine.begin(entry.payload, entry.index, own, entry.term)
      while (!this.#stored.machine.resume(10)) this.#stored.load()
      assert.deepEqual(own.map(plain), outcomes.map(plain), 'the replies from extents')
    }
    if (hasExtents) q.run('slotcast.block-entries 2')
    q.define({
      leaseMs: random.pick([60, 400]),
      maxDeliveries: random.pick([0, 2, 3]),
      backoffMs: random.pick([
        [0, 0],
        [10, 90],
      ]),
      keepFinished: random.pick([0, 0, 5, -1]),
      groups: ['audit'],
    })
    q.must('XGROUP CFGSET q audit LEASE 200 BACKOFF 0 50')
  }

  protected abstract steps(): (() => unknown)[]
  protected abstract finish(): void

  play(): void {
    const { random, q } = this
    const steps = [
      ...this.steps(),
      () => this.#pass(random.logBetween(1, 300)),
      () => this.#pass(random.logBetween(1, 30)),
      ...this.some([
        () => this.setClockBack(),
        () => this.followers?.takeOver(),
        () => this.setFull(random.chance(0.4)),
      ]),
      ...(this.followers === null ? Array(4).fill(() => this.#close()) : []),
    ]
    const upgradeAt = random.fork('upgrade').pick([0, STEPS / 2, STEPS])
    for (let step = 0; step < STEPS; step += 1) {
      if (step === upgradeAt) q.level = OWN_KEYS_LEVEL
      random.pick(steps)()
      if (random.chance(0.6)) q.ring()
      this.#checkState()
    }
    this.setFull(false)
    this.finish()
    this.#checkState()
    this.followers?.compare()
    if (this.followers === null)
      assert.ok(snapshotBytes(q.machine).equals(snapshotBytes(this.#stored.machine)))
  }

  /** Each run has only some kinds of steps, so that those meet often. */
  protected some<T>(steps: readonly T[], share = 0.5): T[] {
    return steps.filter(() => this.random.chance(share))
  }

  protected setClockBack(): void {
    this.#latest = Math.max(this.#latest, this.q.now)
    this.q.now -= this.random.between(1, 200)
    this.said.push(`the clock goes back to ${this.q.now}`)
  }

  protected setFull(isFull: boolean): void {
    this.q.machine.isFull = () => isFull
    this.q.grant = isFull ? { bytes: this.random.pick([0, 16_384]), isShort: true } : UNBOUNDED
  }

  protected drawLimits(): Record<string, unknown> {
    const { random } = this
    const rate = random.chance(0.3) ? [0, 0] : [random.between(1, 3), random.pick([20, 200])]
    const all = { concurrency: random.below(4), rate, weight: random.between(1, 4) }
    const rare = { paused: random.chance(0.4), reset: true }
    return Object.fromEntries([
      ...this.some(Object.entries(all)),
      ...this.some(Object.entries(rare), 0.2),
    ])
  }

  #close(): void {
    const name = this.q.index.toString(16).padStart(16, '0')
    this.q.run(`slotcast.close ${this.random.pick(KEYS)} ${name} ${this.random.pick([1, 100])}`)
    if (this.q.machine.keyspace.inspect(BACKLOGS[0])?.storedBytes > 0) seen.add('stored backlogs')
  }

  protected get groups(): [string, never][] {
    return this.q.stream?.type === 'stream' ? [...this.q.stream.groups] : []
  }

  #servable(now: number): string[] {
    const { stream } = this.q
    return this.groups
      .filter(([, group]) => group.turns !== null)
      .filter(([, group]) => deliverableOf({ stream, group }, null, { now }) > 0)
      .map(([name]) => name)
  }

  /** A blocked worker learns only by an alarm that the time has let a job start. */
  #pass(ms: number): void {
    const { q } = this
    const end = q.now + Math.ceil(ms)
    for (q.ring(); q.now < end; q.ring()) {
      const [before, isNew] = [this.#servable(q.now), q.now >= this.#latest]
      q.now = Math.min(end, Math.ceil(q.machine.alarms.next))
      const isMissed = name => isNew && !before.includes(name)
      assert.deepEqual(this.#servable(q.now - 1).filter(isMissed), [], 'an alarm rings in time')
    }
  }

  #checkState(): void {
    const { q } = this
    if (q.stream?.type !== 'stream') return
    assertSound(q.stream)
    if (q.backlogs.length > 1) seen.add('several backlogs')
  }

  /** Workers that never fail serve all groups, until there is no job for a long time. */
  protected drain(finish: (jobs: Entry[], group: string) => void): void {
    const { q } = this
    q.define({ paused: false, rate: [0, 0], tenants: { reset: true } })
    for (const tenant of new Set(q.stream.queue?.tenants?.own.keys()))
      q.apply([wire(['XJOB', 'TENANT', 'q', Buffer.from(tenant, 'latin1'), '{"reset":true}'])])
    for (let quiet = 0, rounds = 0; quiet < 3; rounds += 1) {
      assert.ok(rounds < 20 * STEPS, 'the work ends')
      quiet += 1
      for (const [name] of this.groups) {
        q.run(`XGROUP REDRIVE q ${name}`)
        const jobs = q.take(20, name, 'last')
        if (jobs.length > 0) quiet = 0
        finish(jobs, name)
      }
      if (quiet > 0) this.#pass(35_000)
    }
    assert.deepEqual(q.backlogs, [], 'all backlogs drain')
    assert.equal(q.stream.queue?.tenants?.unreadCount ?? 0, 0)
    for (const [name, { turns, referenceCount }] of this.groups) {
      assert.equal(referenceCount, 0, `${name} has no job left`)
      assert.equal(turns?.size ?? 1, 1, `all tenants have left ${name}`)
    }
  }
}

class Orderly extends Run {
  readonly #jobs: Job[] = []
  readonly #hands: { job: Entry; group: string }[] = []
  #defaults = {}
  readonly #own = new Map<string, object>()
  /** The times of the starts since the last change of limits, by group and tenant. */
  readonly #starts = new Map<string, number[]>()

  protected steps(): (() => unknown)[] {
    const { random, q } = this
    const often = [() => this.#add(), () => this.#read(), () => this.#end()]
    return [
      ...often.flatMap(step => Array(random.between(2, 5)).fill(step)),
      () => this.#configure(),
      () => this.#find(),
      ...this.some([
        () => this.#remove(),
        () => q.run(`XGROUP REDRIVE q ${random.pick(GROUPS)} COUNT 2`),
        () => q.run(`XGROUP DELCONSUMER q ${random.pick(GROUPS)} w1`),
        () => q.define({ maxRunning: random.pick([0, 3]) }),
      ]),
    ]
  }

  protected override setClockBack(): void {
    super.setClockBack()
    this.#starts.clear()
  }

  #add(): void {
    const { random, q } = this
    const tenant = random.pick(TENANTS)
    const [isLate, hasIds] = [random.chance(0.15), random.chance(0.5)]
    for (let left = random.pick([1, 1, 2, 6]); left > 0; left -= 1) {
      const data = `${this.#jobs.length}`
      const id = hasIds ? `${this.#jobs.filter(job => job.tenant === tenant).length}` : ''
      const order = random.pick(['', '', 'k', 'l'])
      const options = `${id && 'JOB 60000 TABLE'} ${isLate ? `DELAY ${random.between(1, 99)}` : ''}`
      const fields = `data ${data} ${id && `id ${id}`} ${order && `order ${order}`}`
      const reply = q.run(`XADD q TENANTS ${options} * ${tenant && `@tenant ${tenant}`} ${fields}`)
      if (String(reply).startsWith('!OOM')) return
      const [entry, outcome] = itemsOf(reply)
      assert.equal(outcome, 0, 'an id belongs to its tenant')
      const fate = { startedIn: new Set<string>(), doneIn: new Set<string>(), isRemoved: false }
      this.#jobs.push({ data, tenant, id, order, entry: String(entry), isLate, ...fate })
    }
  }

  #configure(): void {
    const { random, q } = this
    const [tenant, settings] = [random.pick(TENANTS), this.drawLimits()]
    const given = { ...settings }
    if ('paused' in settings) given.until = settings.paused ? Infinity : 0
    else if (tenant !== '' && random.chance(0.3)) {
      settings.pausedForMs = random.between(1, 200)
      given.until = q.now + settings.pausedForMs
    }
    this.#starts.clear()
    if (tenant === '') {
      q.define({ tenants: settings })
      this.#defaults = { ...(!settings.reset && this.#defaults), ...given }
      return
    }
    q.configure(tenant, settings)
    const own = { ...(!settings.reset && this.#own.get(tenant)), ...given }
    // A pause that is over is forgotten, so later defaults apply.
    if (Math.max(own.until ?? 0, this.#defaults.until ?? 0) <= q.now) own.until = undefined
    this.#own.set(tenant, own)
  }

  #limitsOf(tenant: string) {
    const own = Object.entries(this.#own.get(tenant) ?? {}).filter(([, v]) => v !== undefined)
    return { concurrency: 0, rate: [0, 0], until: 0, ...this.#defaults, ...Object.fromEntries(own) }
  }

  /** The jobs that are pending in the group, by what the stream says of them. */
  #pending(group: string): { job: Job; isLeased: boolean }[] {
    const { q } = this
    return itemsOf(q.run(`XPENDING q ${group} - + 9999`)).flatMap(item => {
      const [id, owner] = itemsOf(item)
      const entries = entriesOf(q.run(`XRANGE q ${id} ${id}`))
      return entries.map(entry => ({ job: this.#jobOf(entry), isLeased: owner !== '' }))
    })
  }

  #jobOf(entry: Entry): Job {
    return this.#jobs[Number(entry.field('data'))] as Job
  }

  /**
   * A busy worker is not called while a last attempt is first in line. If it reads anyway, a job that the group has not
   * seen yet may take that turn.
   */
  #makesRoom(name: string, worker: string): boolean {
    const { stream, now } = this.q
    const group = stream.groups.get(name)
    const isBusy = group.consumer(worker)?.pendingCount > 0
    const hasNewJobs = compareIds(stream.lastId, group.lastId) > 0
    return isBusy && hasNewJobs && goesAlone({ stream, group }, { now, level: LEVELS.max })
  }

  #read(): void {
    const { random, q } = this
    const [group, worker] = [random.pick(GROUPS), `w${random.below(3)}`]
    q.ring()
    const hint = q.peek(group, worker)
    const makesRoom = this.#makesRoom(group, worker)
    const count = random.pick([1, 2, 9])
    const reply = q.run(`XREADGROUP GROUP ${group} ${worker} COUNT ${count} STREAMS q >`)
    if (String(reply).startsWith('!OOM')) return
    const jobs = deliveredOf(reply)
    assert.ok(hint > 0 || makesRoom || jobs.length === 0, 'PEEK tells of each job that can start')
    this.#noteStarts(jobs, group)
    for (const job of jobs) this.#hands.push({ job, group })
    const own = q.stream.groups.get(group)
    if (own.turns === null) return
    for (const job of jobs) this.#checkLimits(job.field('@tenant'), group)
    const { maxInFlight } = own.management.settings
    const mayWait = maxInFlight > 0 || own.management.mayHaveLastAttempts || q.grant !== UNBOUNDED
    if (jobs.length === count || mayWait) return
    for (const { name, opensAt } of own.turns.tenants())
      assert.ok(opensAt > q.now || turnLimits.wakesMax === 1, `the read has left a job of ${name}`)
  }

  #noteStarts(entries: readonly Entry[], group: string): void {
    const pending = entries.length === 0 ? [] : this.#pending(group)
    for (const entry of entries) {
      const job = this.#jobOf(entry)
      const { data, tenant, order } = job
      assert.ok(!job.doneIn.has(group), `job ${data} is done already`)
      assert.ok(!job.isRemoved || group !== 'workers', `job ${data} was removed`)
      const mates = each => each !== job && each.tenant === tenant && each.order === order
      const rival = order === '' ? undefined : pending.find(each => mates(each.job))
      assert.equal(rival?.job.data, undefined, `job ${data} has its key to itself`)
      job.startedIn.add(group)
      if (job.isLate) continue
      const first = this.#jobs.find(
        each => mates(each) && !each.isLate && !each.isRemoved && !each.startedIn.has(group),
      )
      assert.ok(first === undefined || +first.data > +data, `job ${data} overtakes ${first?.data}`)
    }
  }

  #checkLimits(tenant: string, group: string): void {
    const { now } = this.q
    const { concurrency, rate, until } = this.#limitsOf(tenant)
    assert.ok(until <= now, `${tenant} is paused`)
    const running = this.#pending(group).filter(each => each.isLeased && each.job.tenant === tenant)
    assert.ok(concurrency === 0 || running.length <= concurrency, `${tenant} runs too many jobs`)
    if (running.length === concurrency) seen.add('tenants at their concurrency')
    const starts = [now, ...(this.#starts.get(`${group} ${tenant}`) ?? [])]
    this.#starts.set(`${group} ${tenant}`, starts)
    const [count, perMs] = rate
    for (const [i, at] of count === 0 ? [] : starts.entries())
      assert.ok(i + 1 <= count + ((now - at) * count) / perMs, `${tenant} exceeds its rate`)
  }

  #end(): void {
    const { random, q } = this
    for (const { job, group } of this.#hands.splice(random.below(this.#hands.length), 2)) {
      const how = random.pick(['ack', 'ack', 'ack', 'FAIL', 'SILENT', 'FATAL', 'crash'])
      if (how === 'SILENT') this.#refund(job, group)
      if (how === 'ack') this.#ack([job], group)
      else if (how !== 'crash') q.run(`XNACK q ${group} ${how} IDS 1 ${job.id}`)
    }
  }

  /** A last attempt that is released has not started, so it does not count against its tenant's rate. */
  #refund(job: Entry, name: string): void {
    const { stream, now } = this.q
    const group = stream.groups.get(name)
    const [ms, seq] = job.id.split('-').map(Number)
    const isLeased = this.#pending(name).some(
      each => each.isLeased && each.job === this.#jobOf(job),
    )
    if (isLeased && runsAlone({ stream, group }, { ms, seq }, { now, level: LEVELS.max }))
      this.#starts.get(`${name} ${job.field('@tenant')}`)?.shift()
  }

  #ack(jobs: readonly Entry[], group: string): void {
    for (const job of jobs)
      if (this.q.run(`XACK q ${group} ${job.id}`) === 1) this.#jobOf(job).doneIn.add(group)
  }

  get #unfinished(): Job[] {
    return this.#jobs.filter(job => !job.isRemoved && !job.doneIn.has('workers'))
  }

  /** Lets `command` name an unfinished job as its producer can. */
  #onJob(command: string): [Job, unknown] | null {
    if (this.#unfinished.length === 0) return null
    const job = this.random.pick(this.#unfinished)
    const name = job.id === '' ? `ENTRY ${job.entry}` : `ID ${job.id} TENANT "${job.tenant}"`
    const answer = this.q.run(`XJOB ${command} q ${name}`)
    // The trail of the queue's own stream is bounded.
    const mayBeLost = !job.entry.startsWith('tenant:') && /needs an id/.test(String(answer))
    return mayBeLost ? null : [job, answer]
  }

  #find(): void {
    const { waiting, delayed, running, dead } = this.q.counts
    const [job, answer] = this.#onJob('GET') ?? []
    if (job !== undefined) assert.equal(mapOf(mapOf(answer).fields).data, job.data, job.entry)
    const least = waiting + delayed + running + dead
    assert.ok(least >= this.#unfinished.length, 'each unfinished job is counted')
  }

  #remove(): void {
    const [job, answer] = this.#onJob('REMOVE') ?? []
    if (job === undefined) return
    assert.equal(answer, 1, `job ${job.data} is removed`)
    job.isRemoved = true
    if (job.entry.startsWith('tenant:')) seen.add('removals from backlogs')
  }

  protected finish(): void {
    this.drain((jobs, group) => {
      this.#noteStarts(jobs, group)
      this.#ack(jobs, group)
    })
    const lost = this.#jobs.filter(job => !job.isRemoved && job.doneIn.size < 2)
    assert.deepEqual(lost, [], 'each group has done each job')
    const { waiting, delayed, running, dead } = this.q.counts
    assert.deepEqual([waiting, delayed, running, dead], [0, 0, 0, 0])
  }
}

class Wild extends Run {
  /** An ID that the stream has, or that is pending in it. */
  #id(key = 'q'): string {
    const ids = ['1-1']
    const stream = this.q.machine.keyspace.inspect(key)
    if (stream?.type !== 'stream') return '1-1'
    stream.range(stream.firstId(), stream.topId(), 40, true, id => ids.push(formatId(id)))
    for (const { pending } of stream.groups.values())
      for (pending.first(); pending.valid; pending.next())
        ids.push(...Array(3).fill(formatId(pending.id())))
    return this.random.pick(ids)
  }

  #lines(): (() => string)[] {
    const { random } = this
    const of = (...words: string[]) => random.pick(words)
    const [id, group] = [(key?: string) => this.#id(key), () => of(...GROUPS, ...GROUPS, 'plain')]
    const tenant = () => `"${random.pick(TENANTS)}"`
    const fields = () => `@tenant ${tenant()} order ${of('k', 'l', 'm')} id ${random.below(12)}`
    const job = () => of(fields(), `@tenant ${tenant()} f 1 g 2`)
    const jobs = () => Array.from({ length: 5 }, () => `3 ${job()}`).join(' ')
    const when = () => of('', '', 'DELAY 30')
    const often = [
      () => `XADD q TENANTS ${when()} * ${job()}`,
      () => `XADDMANY q 5 TENANTS ${of('', 'JOB 50')} ${when()} * ${jobs()}`,
      () => `XREADGROUP GROUP ${group()} ${of('v', 'w')} COUNT ${of('1', '3', '9')} STREAMS q >`,
      () => `XACK q ${group()} ${id()} ${id()} ${id()}`,
      () => `XJOB TENANT q ${tenant()} ${JSON.stringify(this.drawLimits())}`,
      () => `XJOB DEFINE q ${JSON.stringify({ groups: ['audit'], tenants: this.drawLimits() })}`,
    ]
    const rare = [
      () =>
        `XADD q JOB 90 TENANTS ${when()} * ${fields()} ${of('id-unique unfinished', 'id-replace 1')}`,
      () => `XADD q ${of('', 'TTL 20', 'JOB 9', 'TTL 9 DELAY 9', 'MAXLEN 9')} * ${job()}`,
      () =>
        `XADD q ${of('', 'DELAY 9')} * ${job()} ${of('@from', '@first')} ${of('x', id(), `later:${id()}`)}`,
      () => `XADD q TENANTS EVERY ${of('s', 't')} 100 ${of('', 'SKIP')} * ${job()}`,
      () => `XADD ${of(...BACKLOGS)} ${of('', 'TTL 9')} * ${job()}`,
      () =>
        `XREADGROUP GROUP ${group()} v ${of('NOACK', 'CLAIM 0', 'CLAIM 20', 'PEEK')} COUNT 3 STREAMS q >`,
      () => `XREADGROUP GROUP ${group()} w ${of('', 'RESUME')} STREAMS q 0`,
      () =>
        `XNACK q ${group()} ${of('FAIL', 'SILENT', 'FATAL')} IDS 2 ${id()} ${id()} ${of('', 'FORCE', 'DELAY 40')}`,
      () =>
        `XCLAIM q ${group()} v 0 ${id()} ${id()} ${of('', 'FORCE', 'FORCE JUSTID', 'IDLE 50', `LASTID ${id()}`)}`,
      () => `XCLAIM q ${group()} w RENEW ${id()} 1 half`,
      () => `XAUTOCLAIM q ${group()} w 0 0 COUNT 3`,
      () => `XACKDEL q ${group()} ${of('KEEPREF', 'DELREF', 'ACKED')} IDS 2 ${id()} ${id()}`,
      () => `XDELEX q ${of('KEEPREF', 'DELREF', 'ACKED')} IDS 2 ${id()} ${id()}`,
      () =>
        `XTRIM ${of('q', 'q', ...BACKLOGS)} MAXLEN ${of('0', '3', '9')} ${of('KEEPREF', 'DELREF')}`,
      () => `XDEL ${BACKLOGS[0]} ${id(BACKLOGS[0])}`,
      () => `slotcast.refill ${BACKLOGS[0]} ${id(BACKLOGS[0])} ${of('0', '1', '99')}`,
      () => `XGROUP REDRIVE q ${group()} COUNT 2`,
      () => `XGROUP DELCONSUMER q ${group()} ${of('v', 'w')}`,
      () => `XGROUP SETID q ${group()} ${of('0', '$', id(), id())}`,
      () =>
        `XGROUP ${of('DESTROY q audit', 'CREATE q plain 0', 'CREATE q plain $', 'DESTROY q plain')}`,
      () =>
        `XGROUP CFGSET q ${group()} ${of('RESET', 'ORDERBY order LEASE 50', 'ORDERBY ""', 'ORDERBY f', 'FILTER f 1', 'FILTER "" ""', 'PREFETCH 2', 'PAUSE 30', 'RATE 2 30', 'MAXINFLIGHT 2')}`,
      () => `XSETID q ${of(id(), `${this.q.now + 50}-0`)}`,
      () =>
        `XJOB ${of('RETRY', 'REMOVE')} q ID ${random.below(12)} TENANT ${tenant()} ${of('', 'GROUP audit')}`,
      () =>
        `XJOB ${of('GET', 'RETRY', 'REMOVE')} q ENTRY ${of(id(), `tenant:a:${id(BACKLOGS[0])}`)} ${of('', 'GROUP audit')}`,
      () => `XJOB TENANT q ${tenant()} {"pausedForMs":40}`,
      () => of(`DEL ${of(...KEYS)}`, `PEXPIRE ${of(...KEYS)} 20`, `SET ${BACKLOGS[1]} text`),
      () =>
        of(
          'COPY q {q}2 REPLACE',
          'COPY {q}2 q REPLACE',
          'RENAME {q}2 q',
          `RENAME ${BACKLOGS.join(' ')}`,
        ),
    ]
    return [
      ...often.flatMap(line => Array(random.between(1, 4)).fill(line)),
      ...this.some(rare, random.pick([0.2, 0.5])),
    ]
  }

  protected steps(): (() => unknown)[] {
    const { random, q } = this
    const lines = this.#lines()
    const several = () =>
      Array.from({ length: 4 }, () => random.pick(lines)()).filter(
        line => !/^slotcast|^XJOB (DEF|TEN)/.test(line),
      )
    const undo = (): void => {
      const before = q.backlogs
      const words = several().map(line => JSON.stringify(wordsOf(line)))
      const limits = { work: 3e5, memoryBytes: 64 << 20 }
      q.apply([runOf(UNDONE, ['0', ...words], 0, '', limits).buffer])
      assert.deepEqual(
        q.backlogs.filter(name => !before.includes(name)),
        [],
      )
    }
    return [
      ...lines.map(line => () => q.run(line())),
      ...this.some([
        undo,
        () => q.transact(several()),
        () =>
          assert.notEqual(
            this.restore(dump => dump),
            false,
            'a dump is restored',
          ),
      ]),
    ]
  }

  /** @returns whether the queue's stream was replaced by its dump; null: there is none */
  protected restore(change: (dump: Buffer) => Buffer): boolean | null {
    const { bytes } = this.q.outcome('DUMP q')
    if (bytes === undefined) return null
    const words = ['RESTORE', 'q', 0, change(Buffer.from(bytes)), 'REPLACE']
    return this.q.apply([wire(words)])[0].kind === 'simple'
  }

  protected finish(): void {
    const { q } = this
    q.run('DEL {q}:later')
    for (const key of KEYS) q.run(`PERSIST ${key}`)
    if (q.run(`TYPE ${BACKLOGS[1]}`) === 'string') q.run(`DEL ${BACKLOGS[1]}`)
    q.define({ leaseMs: 50 })
    for (const [name, { lastId, management }] of this.groups) {
      if (compareIds(lastId, q.stream.lastId) > 0) q.must(`XGROUP SETID q ${name} $`)
      if (management !== null) q.must(`XGROUP CFGSET q ${name} PAUSE 0 RATE 0 0 LEASE 50`)
      else q.run(`XGROUP DESTROY q ${name}`)
    }
    this.drain((jobs, group) => q.ack(jobs, group))
  }
}

class Forged extends Wild {
  /** A forged group need not drain. */
  protected override finish(): void {
    const { random, q } = this
    const original = Buffer.from(q.outcome('DUMP q').bytes ?? [])
    const steps = this.steps()
    const forge = (): Buffer => {
      const bytes = Buffer.from(original)
      const end = bytes.length - 4
      // The groups and the tenants are behind the entries.
      for (let left = random.between(1, 2); left > 0; left -= 1)
        bytes[end - 1 - random.below(Math.min(end, 500))] = random.pick([0, 1, 2, 8, 12, 127, 255])
      bytes.writeUInt32LE(crc32c(bytes.subarray(0, end)), end)
      return bytes
    }
    for (let round = 0; round < 60 && original.length > 0; round += 1) {
      if (!this.restore(forge)) continue
      if (this.groups.some(([, { turns }]) => turns?.size > 1)) seen.add('forged turns')
      for (let step = 0; step < 8; step += 1) {
        assertSound(q.stream ?? new Stream())
        random.pick(steps)()
        q.pass(random.below(20))
      }
    }
  }
}

for (const [name, Kind, facts] of [
  ['orderly', Orderly, ['refills', 'removals from backlogs', 'tenants at their concurrency']],
  ['wild', Wild, ['refills', 'several backlogs', 'stored backlogs']],
  ['forged', Forged, ['forged turns']],
] as const)
  test(`a queue with tenants survives ${SLOTCAST_TENANT_RUNS} ${name} runs`, t => {
    t.after(useSmallTables({ hashes: 16, records: 32 }))
    t.after(useSmallWindows())
    seen.clear()
    for (let i = 0; i < Number(SLOTCAST_TENANT_RUNS); i += 1) {
      const random = new Prng(`${name} ${SLOTCAST_SEED}/${i}`)
      const wakesMax = random.pick([1, 100, 100])
      useSmallWindows(
        { jobs: random.pick([1, 2, 4, 8]), crowd: random.pick([10, 1_000]) },
        { clockEnd: random.pick([4e6, 2 ** 50]), wakesMax },
      )
      const run = new Kind(random, i % 3 === 0)
      try {
        run.play()
      } catch (cause) {
        throw new Error(`${run.said.slice(-30).join('\n')}\nrun ${i}`, {
          cause,
        })
      }
    }
    assert.deepEqual(
      facts.filter(fact => !seen.has(fact)),
      [],
    )
  })
