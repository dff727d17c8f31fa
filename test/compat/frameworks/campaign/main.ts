// `npm run campaign`: job queues and a lock, while leaders are killed, cut off and paused.

import { mkdirSync, mkdtempSync } from 'node:fs'
import { Command, InvalidArgumentError, Option } from 'commander'
import { cachePath } from '../framework.ts'
import { runCampaign } from './campaign.ts'
import { PARTICIPANTS, type Participant } from './participants.ts'
import { deployRedis } from './redis-sentinels.ts'
import { tableOf, violationsOf } from './report.ts'
import { deployCluster, deployReplicas } from './slotcast-nodes.ts'

const TARGETS = {
  replicas: deployReplicas,
  cluster: deployCluster,
  redis: deployRedis(),
  // A primary that hears no replica for over a second refuses writes.
  'redis-strict': deployRedis('min-replicas-to-write 1', 'min-replicas-max-lag 1'),
}

type Options = {
  readonly target: keyof typeof TARGETS
  readonly frameworks?: readonly Participant[]
  readonly seconds: number
  readonly rate: number
  readonly drain: number
}

const NAMES = PARTICIPANTS.map(({ name }) => name).join()

function positive(text: string): number {
  if (Number(text) > 0 && Number.isFinite(Number(text))) return Number(text)
  throw new InvalidArgumentError('It must be a number above 0.')
}

function named(text: string): Participant[] {
  return [...new Set(text.split(','))].map(name => {
    const participant = PARTICIPANTS.find(other => other.name === name)
    if (participant === undefined) throw new InvalidArgumentError(`${name} is none of ${NAMES}.`)
    return participant
  })
}

const command: Command = new Command('npm run campaign --')
  .description('Runs job queues and a lock while leaders fail. Ends with 1 after a violation.')
  .addOption(
    new Option('--target <name>', 'Slotcast without or with slots, or Redis with Sentinel')
      .choices(Object.keys(TARGETS))
      .default('replicas'),
  )
  .option(
    '--frameworks <names>',
    `some of ${NAMES} (default: all that the target can serve)`,
    named,
  )
  .option('--seconds <n>', 'how long jobs are added', positive, 300)
  .option('--rate <n>', 'jobs a second for each framework, but at most 4 for RQ', positive, 20)
  // RQ and asynq take back a job after up to two minutes.
  .option('--drain <n>', 'seconds that the workers get for the remaining jobs', positive, 130)
const { target, frameworks, seconds, rate, drain } = command.parse().opts<Options>()

const fits = ({ hasCluster }: Participant) => hasCluster || target !== 'cluster'
const participants = frameworks ?? PARTICIPANTS.filter(fits)
for (const participant of participants) {
  const obstacle = fits(participant) ? await participant.install() : 'it knows no Redis Cluster'
  if (obstacle) command.error(`${participant.name} cannot run: ${obstacle}`, { exitCode: 2 })
}

mkdirSync(cachePath(''), { recursive: true })
const directory = mkdtempSync(cachePath(`campaign-${target}-`))
console.log(`journals and logs are in ${directory}`)
const outcome = await runCampaign({
  ...{ deploy: TARGETS[target], participants, seconds, rate, directory },
  drainSeconds: drain,
  tell: console.log,
})
const violations = violationsOf(outcome)
console.log([tableOf(outcome), ...violations].join('\n'))
process.exitCode = violations.length > 0 ? 1 : 0
