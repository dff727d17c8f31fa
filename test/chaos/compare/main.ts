// `npm run chaos`: the chaos tests, or with --compare the same faults against Slotcast, Redis Cluster and NATS.
//
// docs/benchmarks.md has the method. Only the table goes to stdout.

import { constants } from 'node:os'
import { Command, InvalidArgumentError } from 'commander'
import manifest from '../../../package.json' with { type: 'json' }
import { nats } from './nats.ts'
import { redis } from './redis.ts'
import { FAULTS, type Fault, type Outcome, PLAN, runRound } from './round.ts'
import { slotcast } from './slotcast.ts'
import { type System, Unusable } from './system.ts'
import { type Row, tableOf } from './table.ts'

type Options = {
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
Faults:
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

function parse(): Command {
  const [systems, faults] = [Object.keys(SYSTEMS), Object.keys(FAULTS)]
  return new Command('npm run chaos --')
    .description(
      'Runs the chaos tests. With --compare, it counts the writes that each system loses under the same faults.',
    )
    .option('--compare', 'compare Slotcast with Redis Cluster and NATS JetStream')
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

/** The test runner takes the place of this process, so signals and its exit code need no forwarding. */
function runTests(command: Command): void {
  const given = command.options.find(
    option => command.getOptionValueSource(option.attributeName()) === 'cli',
  )
  if (given !== undefined) command.error(`error: ${given.long} needs --compare`)
  // Without the `--`, npm keeps the flag for itself.
  if (process.env['npm_config_compare']) command.error('error: use `npm run chaos -- --compare`')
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
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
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

const command = parse()
if (command.opts<Options>().compare) await compare(command)
else runTests(command)
