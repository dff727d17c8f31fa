// The arguments and flags of the commands of `slotcast ctl` for the cluster.

import type { Flag, Section } from './section.ts'
import { parseMs } from './values.ts'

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

export const CLUSTER_SECTIONS: readonly Section[] = [
  {
    load: async () => (await import('./health-commands.ts')).HEALTH_COMMANDS,
    rows: [
      [
        'health',
        'what is wrong with the cluster or its groups, and what to do; exit code 0, 10 or 11',
        ['--cluster', 'look only at nodes and shards, not at groups'],
        ['--wait', 'ask until the cluster is well; looks only at the cluster'],
        TIMEOUT,
      ],
    ],
  },
  {
    load: async () => (await import('./bundle.ts')).BUNDLE_COMMANDS,
    rows: [
      [
        'bundle [file]',
        'logs, settings, metrics and topology in one .tar.gz for a bug report',
        ['--force', 'replace the file if it exists'],
      ],
    ],
  },
  {
    load: async () => (await import('./map-commands.ts')).MAP_COMMANDS,
    rows: [
      ['status', 'one verdict, nodes and shards; exit code 10 when not well'],
      ['nodes', 'nodes, their states and addresses, what they lead'],
      ['shards', 'shards, their slots, leaders, replicas, sizes and load'],
      ['slots [key]', 'the owners of all slots, or of the slot of a key'],
      ['keyslot <key>', 'slot of a key, and who serves it'],
      ['topology', 'the whole map as JSON'],
      ['users', 'users on each node: what they use of their quotas, and what was refused'],
      ['readmit <node>', 'take back a node that lost its data directory: docs/recovery.md'],
      [
        'recovery [acknowledge]',
        'what `slotcast recover` may have lost; `acknowledge` ends the notice',
      ],
      ['exec <word...>', 'send a command, following redirects: ctl exec -- XLEN orders'],
    ],
  },
  {
    load: async () => (await import('./node-commands.ts')).NODE_COMMANDS,
    rows: [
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
    ],
  },
  {
    load: async () => (await import('./move-commands.ts')).MOVE_COMMANDS,
    rows: [
      [
        'moves',
        'slots and replicas that move: progress, rate, time left',
        ['--watch', 'go on until nothing is left; with --json a line for each report'],
        TIMEOUT,
      ],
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
    ],
  },
  {
    load: async () => (await import('./cluster-commands.ts')).CLUSTER_COMMANDS,
    rows: [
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
    ],
  },
]
