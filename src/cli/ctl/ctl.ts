// `slotcast ctl`: the arguments and flags of its commands.

import { type Command, Option } from 'commander'
import { addAccessFlags } from '../access-flags.ts'
import type { ControlFlags } from './flags.ts'
import { parseMs } from './values.ts'

type Flag = readonly [words: string, text: string, parse?: (text: string) => unknown]

const TIMEOUT: Flag = [
  '--timeout <time>',
  'stop waiting after this time, such as 90s, with exit code 10',
  text => parseMs('--timeout', text),
]
/** For commands that begin work of the cluster. */
const WAITS: readonly Flag[] = [
  ['--wait', 'show the progress until the work is done (default)'],
  ['--no-wait', 'end as soon as the cluster has taken the work'],
  TIMEOUT,
]
const UNTIL_YES: readonly Flag[] = [['--wait', 'ask until the answer is good'], TIMEOUT]
const DRY_RUN: Flag = ['--dry-run', 'show what would move, and change nothing']

const EXIT_CODES =
  '\nExit codes: 0 done, 1 refused or failed, 10 not well, not allowed now or not finished.\nSee docs/scaling.md.'

const COMMANDS: readonly (readonly [args: string, text: string, ...flags: Flag[]])[] = [
  ['status', 'one verdict, nodes and shards; exit code 10 when not well'],
  ['health', 'what is wrong, and what to do; exit code 10 when not well', ...UNTIL_YES],
  ['nodes', 'nodes, their states and addresses, what they lead'],
  ['shards', 'shards, their slots, leaders, replicas, sizes and load'],
  ['slots [key]', 'the owners of all slots, or of the slot of a key'],
  [
    'moves',
    'slots and replicas that move: progress, rate, time left',
    ['--watch', 'go on until nothing is left; with --json a line for each report'],
    TIMEOUT,
  ],
  [
    'token',
    'make a token with which new nodes can join',
    ['--uses <n>', 'how many nodes (default: 1)'],
    ['--ttl <time>', 'how long it is valid (default: 1h)'],
  ],
  [
    'can-stop <node>',
    'whether every shard keeps a majority without the node; exit code 10 if not',
    ...UNTIL_YES,
  ],
  ['maintenance <node>', 'move the leaders of a node away', ...WAITS],
  ['drain <node>', 'move the leaders and replicas of a node away', ...WAITS],
  ['activate <node>', 'end the maintenance or the drain of a node'],
  ['remove <node>', 'remove a drained node, or replace and remove one that is down', ...WAITS],
  ['transfer <shard> <node>', 'let a node lead a shard from now on', ...WAITS],
  [
    'move-slots <ranges...>',
    'move slots: ctl move-slots 0-1999,5000 --to 2',
    ['--to <shard|node>', 'a shard such as 2, or a node such as n4'],
    DRY_RUN,
    ...WAITS,
  ],
  ['cancel <request>', 'end a request of move-slots'],
  [
    'rebalance',
    'even out replicas, leaders and slots',
    DRY_RUN,
    ['--apply', 'do it'],
    ['--stop', 'end the rebalance that is under way'],
    ['--keep-slots', 'move no slots, and make no shards'],
    ...WAITS,
  ],
  [
    'set [name] [value]',
    'show the settings, or change one: replicas 5, copy-rate 8M, replace-after 10m, auto-balance off',
    ...WAITS,
  ],
  [
    'upgrade',
    'the level of the cluster, and the levels that its nodes know',
    ['--hold', 'keep the level, so that the old build can come back'],
    ['--release', 'let the level rise by itself again'],
    ['--apply', 'raise the level now'],
  ],
  ['users', 'users on each node: what they use of their quotas, and what was refused'],
  [
    'group <stream> <group>',
    'the settings of a consumer group, and how many entries are in each state',
  ],
  [
    'dead-letters <stream> <group>',
    'the dead letters of a group, oldest first, with reason and history',
    ['--count <n>', 'how many (default: 20)'],
    ['--after <id>', 'only those after this one'],
  ],
  ['entry <stream> <id>', 'what has happened to an entry in each group'],
  [
    'redrive <stream> <group>',
    'give dead letters back to their group',
    ['--count <n>', 'only the oldest n (default: all)'],
  ],
  ['topology', 'the whole map as JSON'],
  ['keyslot <key>', 'slot of a key, and who serves it'],
  ['readmit <node>', 'take back a node that lost its data directory: docs/operating.md'],
  [
    'recovery [acknowledge]',
    'what `slotcast recover` may have lost; `acknowledge` ends the notice',
  ],
  ['exec <word...>', 'send a command, following redirects: ctl exec -- XLEN orders'],
]

export function addControlCommands(program: Command): void {
  // These flags may stand before or after the command.
  const ctl = addAccessFlags(program.command('ctl'))
    .addOption(
      new Option('--address <host:port>', 'gRPC address of any node')
        .default('127.0.0.1:7101')
        .env('SLOTCAST_ADDRESS'),
    )
    .option('--json', 'print JSON')
    .configureHelp({ showGlobalOptions: true })
    .description('look at a running cluster, and change it')
    .addHelpText('afterAll', EXIT_CODES)
  for (const [args, text, ...own] of COMMANDS) {
    const command = ctl.command(args)
    for (const [words, help, parse] of own) {
      const option = new Option(words, help)
      command.addOption(parse === undefined ? option : option.argParser(parse))
    }
    for (const argument of command.registeredArguments)
      if (argument.name() === 'node') argument.argParser(text => text.replace(/^\d{1,5}$/, 'n$&'))
    command
      .description(text)
      // Commander passes the arguments first, then the flags, then the command.
      .action(async (...parameters: unknown[]) => {
        const { connectAs } = await import('./calls.ts')
        const { CONTROL_COMMANDS } = await import('./commands.ts')
        const flags = command.optsWithGlobals<ControlFlags>()
        const given = parameters.slice(0, -2).flat() as string[]
        connectAs(flags)
        await CONTROL_COMMANDS[args.split(' ')[0] ?? '']?.(flags, given)
      })
  }
}
