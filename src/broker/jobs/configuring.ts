// Creates and configures whole queues. The list of partitions is written first, and whoever misses one makes it.

import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import { beingDeleted } from '../../machine/stream/jobs/partition-list.ts'
import {
  latin1Of,
  merged,
  partitionedFault,
  type QueueSettings,
  settingsFault,
} from '../../machine/stream/jobs/queue-settings.ts'
import type { TenantSettings } from '../../machine/stream/tenants/limits.ts'
import {
  type Done,
  isKeyDenial,
  isWrongType,
  type JobCommands,
  onSuccess,
  reasonOf,
  type Word,
} from './commands.ts'
import { inAll, inEach } from './fan-out.ts'
import { Layout } from './layout.ts'
import { isDeleting, Locator } from './locator.ts'
import { numberIn } from './replies.ts'
import { configureStream, makePartition, stepsToMake } from './set-up.ts'

export const queueDeleted = fail('ERR the partitioned queue was deleted')

export type ConfigureRequest = {
  readonly queue: string
  readonly settings: QueueSettings
  readonly partitions?: number | undefined
}
export type ConfigureTenantRequest = Omit<ConfigureRequest, 'settings'> & {
  readonly tenant: string
  readonly settings: TenantSettings
}
export type LocateRequest = Omit<ConfigureRequest, 'settings'> & {
  readonly missing?: string | undefined
}

/** Makes the partitions with these keys unless they are complete, and stores `given` in each. */
function makePartitions(
  commands: JobCommands,
  layout: Layout,
  keys: readonly string[],
  given: QueueSettings | null,
  done: Done<null>,
): void {
  const each = (key: string, end: Done<null>): void => {
    const configure = (): void => (given ? configureStream(commands, key, given, end) : end(null))
    if (keys.includes(key)) makePartition(commands, key, layout.settings, onSuccess(end, configure))
    else commands.soon(() => end(null))
  }
  inAll(layout, each, made =>
    discardIfDeleted(commands, layout, () => done(isError(made) ? made : null)),
  )
}

/**
 * A deletion that overlaps the making of partitions misses the late ones, so their maker takes them back. Partition 0
 * goes last, and stays if another has had a job: by it workers find them.
 */
function discardIfDeleted(commands: JobCommands, layout: Layout, done: () => void): void {
  const discard = (key: string, end: Done<boolean>): void =>
    commands.persist(['XJOB', 'DISCARD', key], reply => end(numberIn(reply) === 1))
  const discardAll = (): void =>
    inEach<boolean>(
      layout,
      (key, end, index) => (index === 0 ? commands.soon(() => end(true)) : discard(key, end)),
      all => (all.includes(false) ? done() : discard(layout.keys[0] as string, done)),
    )
  if (!commands.sharesQueues || !layout.isListed) done()
  else
    new Locator(commands, layout.name).read(now => {
      // A deletion takes the stored settings too. If they are left, only the list has met a DEL.
      const isSame =
        now instanceof Layout &&
        (now.isListed || now.settingsText !== '') &&
        now.partitions === layout.partitions &&
        !isDeleting(now)
      if (isSame || isError(now)) done()
      else discardAll()
    })
}

/** Writes the list unless it exists, and replaces the stored settings. @param settings null: they stay */
export function store(
  commands: JobCommands,
  { name, partitions }: Layout,
  settings: QueueSettings | null,
  done: Done<Layout>,
): void {
  const text = settings === null ? '' : JSON.stringify(settings)
  writeList(commands, name, ['XJOB', 'CREATE', name, String(partitions), text], done)
}

function writeList(commands: JobCommands, name: string, words: Word[], done: Done<Layout>): void {
  commands.persist(words, reply => done(new Locator(commands, name).take(reply) ?? queueDeleted))
}

/** Why the caller could not make the partitions, or null. Such a user must not write their list either. */
function denialOf(commands: JobCommands, { name, keys }: Layout): ErrorReply | null {
  for (const words of keys.flatMap(key => stepsToMake(commands, key, {}))) {
    const denial = commands.ports.denial(commands.caller, words)
    if (denial === null) continue
    const hint = `: a partitioned queue needs ${shown(latin1Of(`~${name} ~${name}:*`))}`
    return isKeyDenial(denial) ? fail(denial.text + hint) : denial
  }
  return null
}

export function configure(
  commands: JobCommands,
  request: ConfigureRequest,
  done: Done<null>,
): void {
  const { queue: name, settings, partitions } = request
  const apply = onSuccess<Layout>(done, layout =>
    makePartitions(commands, layout, layout.keys, settings, done),
  )
  const ofPartitions = (): void =>
    new Locator(commands, name).read(found => {
      // The command that writes the list tells better what has taken the name.
      if (isError(found) && !isWrongType(found)) return done(found)
      const before = found instanceof Layout ? found : new Layout(name)
      const all = merged(before.settings, settings, commands.ports.directory.map().level)
      const wanted = new Layout(name, partitions ?? before.partitions)
      const fault =
        partitionedFault(settings) ??
        settingsFault(all) ??
        (wanted.partitions === 0 ? queueDeleted : denialOf(commands, wanted))
      const define = ['XJOB', 'DEFINE', name, JSON.stringify(settings), 'PARTITIONS']
      if (fault !== null) done(fault)
      // The shard merges the settings, so two services that configure at once lose none.
      else if (commands.sharesQueues)
        writeList(commands, name, [...define, String(wanted.partitions)], apply)
      else store(commands, wanted, all, apply)
    })
  const attempt = (layout: Layout, end: Done<null>): void =>
    layout.partitions > 0 ? ofPartitions() : configureStream(commands, name, settings, end)
  if (partitions === undefined) new Locator(commands, name).using(attempt, done)
  else ofPartitions()
}

/** The jobs without a tenant are in all partitions, so all get the settings of the empty name. */
export function configureTenant(
  commands: JobCommands,
  { queue, tenant, settings, partitions }: ConfigureTenantRequest,
  done: Done<null>,
): void {
  const make = (layout: Layout, key: string, end: Done<unknown>): void =>
    layout.partitions === 0
      ? configureStream(commands, key, {}, end)
      : recreatePartition(commands, queue, key, now => end(now ?? queueDeleted))
  const configureIn = (layout: Layout, key: string, end: Done<unknown>): void => {
    const words = ['XJOB', 'TENANT', key, tenant, JSON.stringify(settings)]
    const again = onSuccess<unknown>(end, () => commands.persist(words, end))
    commands.persist(words, reply =>
      isError(reply) && reasonOf(reply) === 'NOGROUP' ? make(layout, key, again) : end(reply),
    )
  }
  const attempt = (layout: Layout, end: Done<null>): void => {
    const finish = onSuccess<unknown>(end, () => end(null))
    if (isDeleting(layout)) end(beingDeleted)
    else if (tenant === '') inAll(layout, (key, then) => configureIn(layout, key, then), finish)
    else configureIn(layout, layout.keys[layout.indexOf(tenant)] as string, finish)
  }
  if (partitions === undefined) new Locator(commands, queue).using(attempt, done)
  else
    declare(
      commands,
      queue,
      partitions,
      onSuccess(done, layout => attempt(layout, done)),
    )
}

/**
 * Makes the partition `key` if the queue still has it. It was missed before the list is read, and a deletion marks the
 * list first, so no deleted partition comes back.
 *
 * @param done gets the queue as it is now; null: it is deleted
 */
export function recreatePartition(
  commands: JobCommands,
  name: string,
  key: string,
  done: Done<Layout | null>,
): void {
  new Locator(commands, name).read(
    onSuccess(done, layout => {
      if (layout === null || isDeleting(layout)) done(null)
      else if (layout.partitions === 0 || !layout.keys.includes(key)) done(layout)
      else
        makePartitions(
          commands,
          layout,
          [key],
          null,
          onSuccess(done, () => done(layout)),
        )
    }),
  )
}

/** The queue with exactly so many partitions. It is created if it is missing, and otherwise needs no right to. */
export function declare(
  commands: JobCommands,
  name: string,
  partitions: number,
  done: Done<Layout>,
): void {
  const wanted = new Layout(name, partitions)
  const take: Done<Layout | null> = found => {
    const existing = found instanceof Layout && found.partitions === partitions ? found : null
    // The partitions work without their list, so a caller who cannot write it again goes on.
    const giveUp: Done<never> = error => done(existing ?? error)
    if (isError(found) && !isWrongType(found)) return done(found)
    if (existing?.isListed) return done(isDeleting(existing) ? beingDeleted : existing)
    const denial = denialOf(commands, wanted)
    if (denial !== null) return giveUp(denial)
    const create = (layout: Layout): void =>
      makePartitions(
        commands,
        layout,
        layout.keys,
        null,
        onSuccess(giveUp, () => done(layout)),
      )
    store(commands, wanted, null, onSuccess(giveUp, create))
  }
  new Locator(commands, name).lookUp(take)
}

/** @param done null: there is no such queue */
export function locate(
  commands: JobCommands,
  request: LocateRequest,
  done: Done<Layout | null>,
): void {
  const { queue, partitions, missing } = request
  if (missing)
    recreatePartition(
      commands,
      queue,
      missing,
      onSuccess(done, layout => {
        if (partitions === undefined) done(layout ?? queueDeleted)
        else declare(commands, queue, partitions, done)
      }),
    )
  else if (partitions !== undefined) declare(commands, queue, partitions, done)
  else if (commands.knowsPartitions) new Locator(commands, queue).lookUp(done)
  else commands.soon(() => done(null))
}
