// The commands and flags of `slotcast`. The larger commands are loaded on demand, which keeps the start fast.

import { Command, Option } from 'commander'
import { VERSION } from './base/version.ts'
import { addAccessFlags } from './cli/access-flags.ts'
import { addBackupCommands } from './cli/backup/command.ts'
import { addBenchCommand } from './cli/bench/bench.ts'
import { addCompletionCommand } from './cli/completion/command.ts'
import { addControlCommands } from './cli/ctl/ctl.ts'
import type { JoinFlags } from './cli/dev/join.ts'
import { addExportCommand } from './cli/export/command.ts'
import { wholeNumber, withChoices } from './cli/flag-values.ts'
import { addMigrateCommands } from './cli/migrate/command.ts'
import { pointToMisplacedCommands } from './cli/misplaced-commands.ts'
import { addOutboxCommands } from './cli/outbox/command.ts'
import { warnOfVariables } from './cli/variable-warnings.ts'
import { pathOfFlag, textOfFlag } from './config/command-line.ts'
import { configurationHelp } from './config/page.ts'
import { environmentName } from './config/table.ts'
import { addRecoverCommand } from './recover/command.ts'

const NODES_MAX = 99

/** Like the setting `enable-debug-command` of Redis. */
function debugOption(): Option {
  const option = new Option('--enable-debug-command [who]', 'let clients use DEBUG')
  return withChoices(option, ['yes', 'local', 'no']).preset('yes')
}

function noSlotsOption(): Option {
  const help = 'one shard on all nodes, for plain and Sentinel clients of Redis'
  return new Option('--no-slots', help).conflicts('cluster')
}

function jsonOption(): Option {
  const help =
    'for test libraries: a temporary cluster on free ports, controlled by lines of JSON on standard input'
  // The options are the first line of the input.
  const others = 'nodes dataDir portBase host restart enableDebugCommand tls cluster slots'
  return new Option('--json', help).conflicts(others.split(' '))
}

function dataDirOf(text: string): string {
  return pathOfFlag('--data-dir', text)
}

function collect(value: string, previous: readonly string[]): string[] {
  return [...previous, value]
}

type DevFlags = {
  nodes: number
  dataDir: string
  portBase: number
  host: string
  restart: boolean
  cluster?: boolean
  slots: boolean
  enableDebugCommand?: string
  tls?: boolean
  temporary?: boolean
  json?: boolean
}

function rootCommand(): Command {
  return new Command('slotcast')
    .description('A Redis-compatible message broker, replicated with Raft.')
    .version(VERSION)
    .showHelpAfterError('(slotcast --help shows the commands)')
    .hook('preAction', (_, command) => warnOfVariables(command))
}

function addLocalClusterCommands(program: Command): void {
  program
    .command('dev')
    .description('run a local cluster, one process per node, until Ctrl-C')
    .option('--nodes <n>', 'number of nodes; 1 is a standalone node', wholeNumber(1, NODES_MAX), 3)
    .option('--data-dir <dir>', "directory of the nodes' data", dataDirOf, './data')
    .option(
      '--port-base <p>',
      'node i: RESP p+i, gRPC p+100+i, peers p+200+i, HTTP p+300+i, replica or Sentinel p+400+i',
      wholeNumber(1, 65_000),
      7000,
    )
    .option(
      '--host <host>',
      'address to listen on',
      text => textOfFlag('--host', text),
      '127.0.0.1',
    )
    .option('--no-restart', 'do not restart a node that dies')
    .addOption(debugOption())
    .option('--tls', 'serve clients with TLS, using certificates generated in the data directory')
    .option('--cluster', 'with one node: show slots and redirects to clients, and let nodes join')
    .addOption(noSlotsOption())
    .addOption(
      new Option(
        '--temporary',
        'keep the data in a new directory, and delete it at the end',
      ).conflicts('dataDir'),
    )
    .addOption(jsonOption())
    .action(async (flags: DevFlags) => {
      if (flags.json) {
        const { TestSession } = await import('./cli/dev/test-session.ts')
        return new TestSession().serve()
      }
      const { Supervisor } = await import('./cli/dev/supervisor.ts')
      const cluster = flags.cluster ?? (flags.slots && flags.nodes > 1)
      const { temporaryDirectory } = await import('./cli/dev/temporary-directory.ts')
      const dataDir = flags.temporary ? temporaryDirectory() : flags.dataDir
      await new Supervisor({ ...flags, cluster, dataDir }).run()
      // An IPC channel to a parent would keep this process alive.
      if (process.connected) process.disconnect?.()
    })
  addAccessFlags(program.command('join'))
    .description('run one more node beside those of `dev`, until Ctrl-C')
    .addOption(
      new Option('--address <host:port>', 'gRPC address of a node on this machine')
        .default('127.0.0.1:7101')
        .env('SLOTCAST_ADDRESS'),
    )
    .option('--data-dir <dir>', "directory of the nodes' data (default: that of `dev`)", dataDirOf)
    .option('--node <name>', 'run as this node, even if it has lost its directory')
    .action(async (flags: JoinFlags) => {
      const { joinLocally } = await import('./cli/dev/join.ts')
      await joinLocally(flags).finally(() => process.connected && process.disconnect?.())
    })
}

function addNodeCommands(program: Command): void {
  program
    .command('node')
    .description('run one node')
    .option('--config <file>', 'YAML file, may be repeated; later ones win', collect, [])
    .addOption(debugOption())
    .addHelpText('after', configurationHelp)
    .action(async (flags: { config: readonly string[]; enableDebugCommand?: string }) => {
      const { loadConfig } = await import('./config/config.ts')
      const { allocatorFor, flagsFor, giveHeap, machineMemory } = await import(
        './config/memory-plan.ts'
      )
      const { enableDebugCommand: debug } = flags
      const name = environmentName('node.enable_debug_command')
      const overrides = debug === undefined ? {} : { [name]: debug }
      const environment = { ...process.env, ...overrides }
      // cluster/kubernetes/start sets this variable.
      const pod = process.env['SLOTCAST_POD'] ? await import('./node/pod/start.ts') : null
      const loaded = (pod?.loadPodConfig ?? loadConfig)(flags.config, environment)
      const { node, cluster } = loaded.config
      // This may start the process anew, so the rest is loaded after it.
      const memory = node.memoryBytes ?? machineMemory()
      giveHeap(flagsFor(memory, cluster.limits.memoryBytesMax), allocatorFor(memory))
      const { serveNode } = await import('./node/serve.ts')
      const start = await pod?.preparePod(flags.config, environment)
      serveNode(start?.loaded ?? loaded, start?.makeHooks)
    })
  program.command('pod-secret', { hidden: true }).action(async () => {
    const { preparePodSecret } = await import('./node/pod/start.ts')
    await preparePodSecret(process.env)
  })
  program
    .command('verify')
    .description('check the data of a stopped node without changing it')
    .requiredOption('--data-dir <dir>', "the node's data directory, such as ./data/n1", dataDirOf)
    .option('--json', 'print JSON')
    .action(async (flags: { dataDir: string; json?: boolean }) => {
      const { verifyDataDir } = await import('./cli/verify.ts')
      process.exitCode = await verifyDataDir(flags.dataDir, flags.json ?? false)
    })
}

export function makeProgram(): Command {
  const program = rootCommand()
  addLocalClusterCommands(program)
  addNodeCommands(program)
  addRecoverCommand(program)
  addControlCommands(program)
  addMigrateCommands(program)
  addExportCommand(program)
  addBackupCommands(program)
  addOutboxCommands(program)
  addBenchCommand(program)
  addCompletionCommand(program)
  pointToMisplacedCommands(program)
  return program
}
