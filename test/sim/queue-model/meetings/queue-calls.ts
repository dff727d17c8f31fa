// What happens to the queue as a whole: settings, partitions, slot moves, failovers and the upgrade.

import { LEVELS } from '../../../../src/base/level.ts'
import { slotOfKey } from '../../../../src/base/slot.ts'
import { isError } from '../../../../src/machine/command.ts'
import { kill } from '../../pop-faults.ts'
import { FURTHER_GROUP, PARTITIONS } from './book.ts'
import type { Desk } from './desk.ts'
import type { Feature } from './features.ts'
import { getById } from './job-calls.ts'
import { TENANTS } from './jobs.ts'

const RETENTION_MS = 3_600_000
const PAUSE_MS = 150

function configure({ book }: Desk, settings: object): object {
  return { settings, partitions: book.settings.partitions || undefined }
}

/** The model changes its settings first, since the node acts on them before it answers. */
export function limit(desk: Desk): void {
  const { settings } = desk.book
  const { prng } = desk.dice
  const count = prng.pick([0, 1, 1, 2])
  const scope = prng.pick(['queue', 'tenants', 'tenant'])
  if (scope === 'queue' && settings.partitions === 0) {
    settings.maxRunning = count
    desk.call('configure', configure(desk, { maxRunning: count }))
  } else if (scope === 'tenant') {
    const tenant = prng.pick(TENANTS)
    settings.tenants.getOrInsert(tenant, {}).concurrency = count
    desk.call('configureTenant', { tenant, ...configure(desk, { concurrency: count }) })
  } else {
    settings.defaults.concurrency = count
    desk.call('configure', configure(desk, { tenants: { concurrency: count } }))
  }
}

export function pause(desk: Desk): void {
  const { book, dice } = desk
  const { settings } = book
  const areAllPaused = settings.defaults.pausedUntil === Infinity
  const scope = settings.paused
    ? 'queue'
    : areAllPaused
      ? 'tenants'
      : dice.prng.pick(['queue', 'tenants', 'tenants', 'tenant', 'tenant'])
  if (scope === 'queue') {
    settings.paused = !settings.paused
    desk.call('configure', configure(desk, { paused: settings.paused }))
  } else if (scope === 'tenants') {
    // A cluster of version 16 lets a pause that is over stand against this one.
    if (!book.isUpgraded) return
    settings.defaults.pausedUntil = areAllPaused ? 0 : Infinity
    desk.call('configure', configure(desk, { tenants: { paused: !areAllPaused } }))
  } else {
    const tenant = dice.prng.pick(TENANTS)
    settings.tenants.getOrInsert(tenant, {}).pausedUntil = book.now + PAUSE_MS
    desk.call('configureTenant', { tenant, ...configure(desk, { pausedForMs: PAUSE_MS }) })
  }
}

export function liftLimits(desk: Desk): void {
  const { settings } = desk.book
  const tenants = [...settings.tenants.keys()]
  Object.assign(settings, { paused: false, maxRunning: 0, defaults: {} })
  settings.tenants.clear()
  desk.call(
    'configure',
    configure(desk, { paused: false, maxRunning: 0, tenants: { reset: true } }),
  )
  for (const tenant of tenants)
    desk.call('configureTenant', { tenant, ...configure(desk, { reset: true }) })
}

export function retain(desk: Desk): void {
  const { settings } = desk.book
  const retentionMs = settings.retentionMs > 0 && desk.dice.prng.chance(0.3) ? 0 : RETENTION_MS
  Object.assign(settings, { retentionMs, cutsRetention: false })
  desk.call('configure', configure(desk, { retentionMs }))
}

export function keepFinished(desk: Desk): void {
  const { book, dice, worker } = desk
  const { settings } = book
  const count = dice.prng.pick([1, 3, 8])
  const isOfWorker = book.isUpgraded && dice.prng.chance(0.6)
  if (isOfWorker) worker.stop()
  settings.keepFinished = count
  settings.cutsRetention ||= !isOfWorker && settings.retentionMs > 0
  if (isOfWorker) worker.start(count)
  else desk.call('configure', configure(desk, { keepFinished: count }))
}

export function addGroup(desk: Desk): void {
  desk.book.settings.hasGroup = true
  desk.call('configure', configure(desk, { groups: [FURTHER_GROUP] }))
}

/** Checks that every id still names its job. */
export function audit(desk: Desk): void {
  desk.rest()
  for (const name of desk.book.namesakes.keys()) desk.alone(() => getById(desk, name))
}

/** Stops the workers. @returns what starts them again */
export function halt(desk: Desk): () => void {
  const running = desk.puppets.filter(puppet => puppet.isOn)
  for (const puppet of running) puppet.stop()
  desk.rest()
  return () => {
    for (const puppet of running) puppet.start()
  }
}

/** The queue may have them already. The call may be refused, but must not cost a job, an id or a result. */
export function givePartitions(desk: Desk): void {
  const { book } = desk
  if (!book.settings.mayHavePartitions) return
  const resume = halt(desk)
  book.touchAll('giving partitions')
  for (const name of book.namesakes.keys())
    book.named(name).at(-1)?.features.add('giving partitions')
  const isRefused = isError(desk.attempt('configure', { settings: {}, partitions: PARTITIONS }))
  if (book.settings.partitions === 0) book.count(`partitions ${isRefused ? 'refused' : 'given'}`)
  if (!isRefused) book.settings.partitions = PARTITIONS
  resume()
  audit(desk)
}

/** A deletion takes the settings with it. */
export function configureAgain(desk: Desk): void {
  const { settings } = desk.book
  const { paused, maxRunning, retentionMs, keepFinished, cutsRetention, hasGroup, defaults } =
    settings
  const tenants = { concurrency: defaults.concurrency, paused: defaults.pausedUntil === Infinity }
  const groups = hasGroup ? [FURTHER_GROUP] : []
  desk.call('configure', configure(desk, { paused, maxRunning, keepFinished, tenants, groups }))
  if (retentionMs > 0)
    desk.call('configure', configure(desk, { retentionMs, ...(cutsRetention && { keepFinished }) }))
}

function disturb(desk: Desk, feature: Feature, act: () => void): void {
  desk.book.tell(feature)
  desk.book.touchAll(feature)
  act()
  audit(desk)
}

export function moveSlot(desk: Desk): void {
  const { scenario, caller } = desk.stage
  const { cluster } = scenario
  if (cluster.knobs.shards === 1) return
  const key = desk.dice.prng.pick(desk.book.keys)
  const slot = slotOfKey(key)
  const to = (cluster.map.ownerOf(slot) % cluster.knobs.shards) + 1
  desk.book.tell(`the slot of ${key} moves`)
  desk.book.touchAll('slot move', key)
  cluster.askMeta(
    caller.anyNode(),
    { kind: 'REQUEST', ranges: [{ first: slot, last: slot }], to },
    () => {},
  )
  scenario.until(
    'the slot has moved',
    () => cluster.map.ownerOf(slot) === to && cluster.map.moves.size === 0,
  )
  audit(desk)
}

function restart({ stage: { scenario } }: Desk, node: number): void {
  const { cluster } = scenario
  kill(scenario, node)()
  scenario.until('all nodes are ready', () => cluster.machines.every(each => each.isReady))
  scenario.pass(cluster.nodes.length > 1 ? 1_500 : 150)
}

/** A single node starts again, and reads its state from the disk. */
export function failOver(desk: Desk): void {
  disturb(desk, 'failover', () => restart(desk, desk.stage.scenario.leader(desk.book.keys[0])))
}

/** Each node starts again with a build that knows `level`, and then the cluster's version rises. */
export function upgrade(desk: Desk, level: number): void {
  const { scenario } = desk.stage
  const { cluster } = scenario
  disturb(desk, 'upgrade', () => {
    Object.assign(LEVELS, { max: level })
    for (const node of cluster.nodes) restart(desk, node)
    const { process, node } = cluster.machine(1)
    process?.run(() => node?.control.raiseLevel(() => {}))
    scenario.until('the level has risen', () => cluster.map.level === level)
  })
}
