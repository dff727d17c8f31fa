// `npm run chaos`: the chaos tests, a soak, or the same faults against Slotcast, Redis Cluster and NATS.
//
// docs/benchmarks.md has the method of the comparison. Only its table goes to stdout.

import { randomInt } from 'node:crypto'
import { constants } from 'node:os'
import { Command, InvalidArgumentError, Option } from 'commander'
import manifest from '../../package.json' with { type: 'json' }
import { nats } from './compare/nats.ts'
import { redis } from './compare/redis.ts'
import { FAULTS, type Fault, type Outcome, PLAN, runRound } from './compare/round.ts'
import { slotcast } from './compare/slotcast.ts'
import { type System, Unusable } from './compare/system.ts'
import { type Row, tableOf } from './compare/table.ts'
import { FAULTS as SOAK_FAULTS } from './soak/faults.ts'
import { soak } from './soak/run.ts'

const SOAK_MINUTES_MAX = 1440
const SEED_MAX = 2 ** 32
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

type Options = {
  readonly soak?: number
  readonly seed?: number
  readonly without?: readonly string[]
  readonly compare?: true
  readonly systems: readonly SystemName[]
  readonly faults: readonly Fault[]
  readonly rounds: number
  readonly redisReplicas: number
  readonly redisServer: string
  readonly natsServer: string
}

type SystemName = 'slotcast' | 'redis' | 'redis-wait' | 'nats'

const SYSTEMS: Readonly<Record<SystemName, (options: Options) => System>> = {
  slotcast,
  redis: options => redisOf(options, false),
  'redis-wait': options => redisOf(options, true),
  nats: options => nats(options.natsServer),
}

const AFTER_HELP = `
A soak ends with exit code 1 at its first failure, and keeps the logs. Full and
frozen disks need root. docs/internals/testing.md says what it checks.

Faults of --compare:
  kill   kill the primary of the stream
  pause  pause a replica so that it misses writes, then kill the primary
  cut    cut off the primary from the other servers, but not from its clients

A round takes about 20 s for each system and fault. docs/benchmarks.md has the
method. The exit code is 1 if Slotcast lost or doubled a write or a round could
not be finished, and 2 for a wrong option or a missing server.`

function redisOf({ redisServer, redisReplicas }: Options, waits: boolean): System {
  return redis({ program: redisServer, replicas: redisReplicas, waits })
}

function someOf(names: readonly string[]): (text: string) => string[] {
  return text => {
    const chosen = [...new Set(text.split(','))]
    const unknown = chosen.find(name => !names.includes(name))
    if (unknown === undefined) return chosen
    throw new InvalidArgumentError(`"${unknown}" is not one of ${names.join(', ')}.`)
  }
}

function upTo(max: number): (text: string) => number {
  return text => {
    if (/^[1-9]\d*$/.test(text) && Number(text) <= max) return Number(text)
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${max}.`)
  }
}

function minutesOf(text: string): number {
  const minutes = Number(text)
  if (/^[\d.]+$/.test(text) && minutes > 0 && minutes <= SOAK_MINUTES_MAX) return minutes
  throw new InvalidArgumentError(
    `It must be a number above 0 and up to ${SOAK_MINUTES_MAX}, such as 30 or 0.5.`,
  )
}

function parse(): Command {
  const [systems, faults] = [Object.keys(SYSTEMS), Object.keys(FAULTS)]
  const soakFaults = Object.keys(SOAK_FAULTS)
  return new Command('npm run chaos --')
    .description(
      'Runs the chaos tests. With --compare, it counts the writes that each system loses under the same faults.',
    )
    .option('--compare', 'compare Slotcast with Redis Cluster and NATS JetStream')
    .addOption(
      new Option(
        '--soak <minutes>',
        'run all features at once under faults, and then restore a backup',
      )
        .argParser(minutesOf)
        .conflicts('compare'),
    )
    .optionsGroup('Options of --soak:')
    .option('--seed <n>', 'decides the faults (default: a random one)', upTo(SEED_MAX))
    .option(
      '--without <faults>',
      `any of ${soakFaults.join(', ')}, separated by commas`,
      someOf(soakFaults),
    )
    .optionsGroup('Options of --compare:')
    .option('--systems <names>', 'separated by commas', someOf(systems), systems)
    .option('--faults <names>', 'separated by commas', someOf(faults), faults)
    .option('--rounds <n>', 'for each system and fault', upTo(100), 1)
    .option('--redis-replicas <n>', 'of each Redis primary, 1 or 2', upTo(2), 2)
    .option('--redis-server <path>', 'the program of Redis', 'redis-server')
    .option('--nats-server <path>', 'the program of NATS', 'nats-server')
    .addHelpText('after', AFTER_HELP)
    .showHelpAfterError('`npm run chaos -- --help` lists the options.')
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse()
}

function refuseStrayOptions(command: Command): void {
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli'
  for (const option of command.options) {
    const mode = /--(\w+)/.exec(option.helpGroupHeading ?? '')?.[1]
    if (mode !== undefined && isGiven(option.attributeName()) && !isGiven(mode))
      command.error(`error: ${option.long} needs --${mode}`)
  }
}

/** Without the `--`, npm keeps the flag for itself. */
function refuseFlagsOfNpm(): void {
  for (const [name, usage] of [
    ['compare', '--compare'],
    ['soak', '--soak MINUTES'],
  ]) {
    if (!process.env[`npm_config_${name}`]) continue
    console.error(`error: use \`npm run chaos -- ${usage}\``)
    process.exit(2)
  }
}

async function runSoak(
  minutes: number,
  { seed = randomInt(1, 1e6), without }: Options,
): Promise<void> {
  const interrupt = new AbortController()
  for (const signal of SIGNALS)
    process.on(signal, () => interrupt.abort(new Error(`interrupted by ${signal}`)))
  try {
    await soak({ minutes, seed, without, say: console.log, signal: interrupt.signal })
  } catch (error) {
    console.error(`\nThe soak with --seed ${seed} failed: ${(error as Error).message}`)
    // Clients would go on trying until their deadlines.
    process.exit(1)
  }
}

/** The test runner takes the place of this process, so signals and its exit code need no forwarding. */
function runTests(): void {
  process.execve?.('/bin/sh', ['sh', '-c', manifest.scripts['test:chaos']], process.env)
}

async function tellRound(system: System, fault: Fault): Promise<Outcome | null> {
  try {
    const outcome = await runRound(system, fault, PLAN)
    const { events, lost, doubled } = outcome
    console.error(`  ${events.join('; ')}; ${lost} lost, ${doubled} doubled`)
    return outcome
  } catch (error) {
    console.error(`  failed: ${(error as Error).message}`)
    process.exitCode = 1
    return null
  }
}

async function compare(command: Command): Promise<void> {
  const options = command.opts<Options>()
  if (process.platform !== 'linux') command.error('error: --compare needs Linux')
  const systems = options.systems.map(name => {
    try {
      return { name, system: SYSTEMS[name](options) }
    } catch (error) {
      if (!(error instanceof Unusable)) throw error
      return command.error(`error: ${error.message} --systems can leave it out.`)
    }
  })
  // On exit, a round kills its servers and removes their data.
  for (const signal of SIGNALS)
    process.on(signal, () => process.exit(128 + constants.signals[signal]))
  for (const { system } of systems) console.error(`${system.name}: ${system.settings}`)
  console.error()
  const total = options.faults.length * systems.length * options.rounds
  let begun = 0
  const rows: Row[] = []
  for (const fault of options.faults) {
    for (const { name, system } of systems) {
      const rounds: (Outcome | null)[] = []
      while (rounds.length < options.rounds) {
        begun += 1
        console.error(`[${begun}/${total}] ${FAULTS[fault]}: ${system.name}`)
        rounds.push(await tellRound(system, fault))
      }
      if (name === 'slotcast' && rounds.some(round => round && round.lost + round.doubled > 0))
        process.exitCode = 1
      rows.push({ fault, system: system.name, rounds })
    }
  }
  console.error()
  console.log(tableOf(rows))
}

refuseFlagsOfNpm()
const command = parse()
refuseStrayOptions(command)
const given = command.opts<Options>()
if (given.soak !== undefined) await runSoak(given.soak, given)
else if (given.compare) await compare(command)
else runTests()
