// Gives one stream the groups and settings of a queue: by one command, or below SHARED_QUEUES_LEVEL by several.

import type { Reply } from '../../machine/replies/reply.ts'
import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { OPTION_BITS, type WorkerOption } from '../../machine/stream/jobs/format.ts'
import { GROUP_OPTIONS, type QueueSettings } from '../../machine/stream/jobs/queue-settings.ts'
import { type Done, type JobCommands, onSuccess, reasonOf, type Word } from './commands.ts'
import { itemsOf, namedIn, numberIn, textIn } from './replies.ts'
import { configureSteps, partitionSteps, workerSteps } from './stepwise-set-up.ts'

export type Joiner = {
  readonly key: Buffer
  readonly group: string
  readonly settings: QueueSettings
  /** Empty: it has none. */
  readonly announcer: string
  /** A partition must be complete, since only the stored settings can make it. */
  readonly isPartition: boolean
}

/** Runs commands that are safe to repeat, one after the other. @param done gets the last reply */
function runSteps(commands: JobCommands, steps: readonly Word[][], done: Done<Reply>): void {
  const [words = [], ...rest] = steps
  commands.persist(words, reply => {
    const hasFailed = reply.kind === 'error' && reasonOf(reply) !== 'BUSYGROUP'
    if (hasFailed || rest.length === 0) done(reply)
    else runSteps(commands, rest, done)
  })
}

/** The commands that make a partition. They leave one that is complete as it is. */
export function stepsToMake(commands: JobCommands, key: string, settings: QueueSettings): Word[][] {
  if (!commands.sharesQueues) return partitionSteps(key, settings)
  return [['XJOB', 'DEFINE', key, JSON.stringify(settings), 'NX']]
}

export function makePartition(
  commands: JobCommands,
  key: string,
  settings: QueueSettings,
  done: Done<null>,
): void {
  runSteps(
    commands,
    stepsToMake(commands, key, settings),
    onSuccess(done, () => done(null)),
  )
}

/** Stores settings in a plain queue, which it creates, or in a partition that is complete. */
export function configureStream(
  commands: JobCommands,
  key: string,
  settings: QueueSettings,
  done: Done<null>,
): void {
  const finish = onSuccess<Reply>(done, reply => {
    if (numberIn(reply) > 0) logDeletion(commands, key, settings)
    done(null)
  })
  if (commands.sharesQueues)
    commands.persist(['XJOB', 'DEFINE', key, JSON.stringify(settings)], finish)
  else
    commands.persist(
      ['XJOB', 'DESCRIBE', key],
      onSuccess(done, reply => {
        const isNew = numberIn(namedIn(reply).get('managed')) === 0
        runSteps(commands, configureSteps(key, settings, isNew), finish)
      }),
    )
}

export function joinWords(joiner: Joiner, resumes: boolean): Word[] {
  const { key, group, announcer, settings, isPartition } = joiner
  const flags = [...(resumes ? ['RESUME'] : []), ...(isPartition ? ['XX'] : [])]
  return ['XJOB', 'JOIN', key, group, announcer, JSON.stringify(settings), ...flags]
}

/** Sets a stream up for a worker that starts. @param done gets lines for the worker's log */
export function joinStream(commands: JobCommands, joiner: Joiner, done: Done<string[]>): void {
  const { key, group, settings, isPartition } = joiner
  const kind = isPartition ? 'partition' : commands.isUpgraded ? 'plain' : 'old'
  const finish = onSuccess<Reply>(done, reply => {
    const [deleted = reply, inherited, replaced] = itemsOf(reply)
    const warnings = inheritanceWarnings(settingsIn(inherited))
    if (numberIn(deleted) > 0) {
      logDeletion(commands, key, settings)
      warnings.push(
        `finished jobs are being deleted, because this worker keeps ${settings.keepFinished ?? 0}. Configure the queue to keep more`,
      )
    }
    done([...warnings, ...conflictWarnings(settingsIn(replaced), settings)])
  })
  const steps = commands.sharesQueues
    ? [joinWords(joiner, false)]
    : workerSteps(key, group, settings, kind)
  runSteps(commands, steps, finish)
}

function settingsIn(reply: Reply | undefined): QueueSettings {
  return JSON.parse(textIn(reply) || '{}')
}

function shown(option: WorkerOption, { rate, backoffMs, ...numbers }: QueueSettings): string {
  if (option === 'rate') return rate?.[0] ? `${rate[0]} in ${rate[1]} ms` : 'none'
  if (option === 'backoffMs') return `[${backoffMs?.[0]}, ${backoffMs?.[1]}]`
  return numbers[option] === NO_LIMIT ? 'all' : String(numbers[option])
}

/** What clears each option. The others have no value that means "none". */
const CLEARING: Partial<Record<WorkerOption, string>> = {
  rate: 'a rate of none (null, None, Unlimited or 0, depending on the library)',
  timeoutMs: 'a time limit of none (0, None or Unlimited, depending on the library)',
  keepFinished: 'a keepFinished of 0 (in Go: KeepNone)',
}

function inheritanceWarnings(inherited: QueueSettings): string[] {
  return (Object.keys(OPTION_BITS) as WorkerOption[]).flatMap(option => {
    if (inherited[option] === undefined) return []
    const isReset = (GROUP_OPTIONS as readonly string[]).includes(option)
    const why = isReset
      ? 'that is the latest value, and a worker that gave some value for this option is running'
      : inherited[option] === NO_LIMIT
        ? 'an earlier worker gave it, or the stream had another use before its first worker'
        : 'an earlier worker gave it'
    const cure = `give this worker ${CLEARING[option] ?? 'a value of its own'}`
    const alone = isReset ? ', or start it when no such worker is running' : ''
    return `this worker inherits ${option} ${shown(option, inherited)} because ${why}. To clear that, ${cure}${alone}`
  })
}

function conflictWarnings(replaced: QueueSettings, own: QueueSettings): string[] {
  return (Object.keys(OPTION_BITS) as WorkerOption[])
    .filter(option => replaced[option] !== undefined)
    .map(
      option =>
        `this worker changes ${option} from ${shown(option, replaced)} to ${shown(option, own)}, for other workers too. Another worker or a call of configure had set the old value. To keep a value, leave the option out`,
    )
}

function logDeletion({ ports, caller }: JobCommands, key: Word, settings: QueueSettings): void {
  ports.logger.warn(
    { queue: String(key), kept: settings.keepFinished ?? 0, client: caller.address },
    'new settings delete finished jobs',
  )
}
