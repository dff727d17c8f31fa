// Creates and configures whole queues. The list of partitions is written first, and whoever misses one makes it.

import { isError } from '../../machine/command.ts'
import { fail } from '../../machine/replies/reply.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import { beingDeleted } from '../../machine/stream/jobs/partition-list.ts'
import { type Done, isWrongType, type JobCommands, onSuccess } from './commands.ts'
import { inAll } from './fan-out.ts'
import { Layout } from './layout.ts'
import { isDeleting, Locator } from './locator.ts'
import { namedIn, numberIn } from './replies.ts'
import { partitionSetUp, pinningSetUp, setUp } from './set-up.ts'
import {
  latin1Of,
  merged,
  partitionedFault,
  type QueueSettings,
  settingsFault,
} from './settings.ts'

export const queueDeleted = fail('ERR the partitioned queue was deleted')

export type ConfigureRequest = {
  readonly queue: string
  readonly settings: QueueSettings
  readonly partitions?: number | undefined
}
export type LocateRequest = Omit<ConfigureRequest, 'settings'> & {
  readonly missing?: string | undefined
}

function apply(
  commands: JobCommands,
  layout: Layout,
  given: QueueSettings,
  done: Done<null>,
): void {
  const pin = (key: string, isNew: boolean, end: Done<string>): void =>
    setUp(commands, pinningSetUp(key, given, isNew), end)
  const each = (key: string, end: Done<string>): void => {
    if (layout.partitions > 0)
      make(
        commands,
        layout,
        key,
        onSuccess(end, () => pin(key, false, end)),
      )
    else
      commands.persist(
        ['XJOB', 'DESCRIBE', key],
        onSuccess(end, reply => pin(key, numberIn(namedIn(reply).get('managed')) === 0, end)),
      )
  }
  inAll(
    layout,
    each,
    onSuccess(done, () => done(null)),
  )
}

/** Writes the list, unless it exists. @param settings null: the stored ones stay */
export function store(
  commands: JobCommands,
  { name, partitions }: Layout,
  settings: QueueSettings | null,
  done: Done<Layout>,
): void {
  const text = settings === null ? '' : JSON.stringify(settings)
  commands.persist(['XJOB', 'CREATE', name, String(partitions), text], reply =>
    done(new Locator(commands, name).take(reply) ?? queueDeleted),
  )
}

/** Like `store`, but writes nothing for a user who could not make the partitions. */
function storeIfAllowed(
  commands: JobCommands,
  wanted: Layout,
  settings: QueueSettings | null,
  done: Done<Layout>,
): void {
  const { name, keys } = wanted
  for (const words of keys.flatMap(key => partitionSetUp(key, {}).steps)) {
    const denial = commands.ports.denial(commands.caller, words)
    if (denial === null) continue
    const hint = `: a partitioned queue needs ${shown(latin1Of(`~${name} ~${name}:*`))}`
    done(denial.text.endsWith(' key') ? fail(denial.text + hint) : denial)
    return
  }
  store(commands, wanted, settings, done)
}

export function configure(
  commands: JobCommands,
  request: ConfigureRequest,
  done: Done<null>,
): void {
  const { queue: name, settings, partitions } = request
  const ofPartitions = (): void =>
    new Locator(commands, name).read(found => {
      const before = found instanceof Layout ? found : new Layout(name)
      const all = merged(before.settings, settings)
      const wanted = new Layout(name, partitions ?? before.partitions)
      const fault = partitionedFault(settings) ?? settingsFault(all)
      // XJOB CREATE tells better what has taken the name.
      if (isError(found) && !isWrongType(found)) done(found)
      else if (fault !== null || wanted.partitions === 0) done(fault ?? queueDeleted)
      else
        storeIfAllowed(
          commands,
          wanted,
          all,
          onSuccess(done, layout => apply(commands, layout, settings, done)),
        )
    })
  const attempt = (layout: Layout, end: Done<null>): void =>
    layout.partitions > 0 ? ofPartitions() : apply(commands, layout, settings, end)
  if (partitions === undefined) new Locator(commands, name).using(attempt, done)
  else ofPartitions()
}

function make(commands: JobCommands, { settings }: Layout, key: string, done: Done<string>): void {
  setUp(commands, partitionSetUp(key, settings), done)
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
        make(
          commands,
          layout,
          key,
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
  const create = (layout: Layout): void =>
    inAll<string>(
      layout,
      (key, end) => make(commands, layout, key, end),
      onSuccess(done, () => done(layout)),
    )
  const take: Done<Layout | null> = found => {
    if (isError(found) && !isWrongType(found)) done(found)
    else if (found instanceof Layout && found.partitions === partitions)
      done(isDeleting(found) ? beingDeleted : found)
    else storeIfAllowed(commands, new Layout(name, partitions), null, onSuccess(done, create))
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
