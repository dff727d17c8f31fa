// The arguments and flags of the commands of `slotcast ctl` for the cluster.

import type { Flag, Section } from './section.ts'
import { parseMs } from './values.ts'

export const TIMEOUT: Flag = [
  '--timeout <time>',
  'stop waiting after this time, such as 90s, with exit code 10',
  text => parseMs('--timeout', text),
]
/** For commands that begin work of the cluster. */
const WAITS: readonly Flag[] = [
  [
    '--wait',
    'show the progress until the work is done (default); if given, also retry while nodes start',
  ],
  ['--no-wait', 'return as soon as the cluster has accepted the request'],
  TIMEOUT,
]
const UNTIL_YES: readonly Flag[] = [
  ['--wait', 'retry until the answer is yes, also while nodes start'],
  TIMEOUT,
]
const DRY_RUN: Flag = ['--dry-run', 'show what would move, and change nothing']

export const CLUSTER_SECTIONS: readonly Section[] = [
  {
    load: async () => (await import('./commands/health-commands.ts')).HEALTH_COMMANDS,
    rows: [
      [
        'health',
        'what is wrong with the cluster or its groups, and what to do; exit code 0, 10 or 11',
        ['--cluster', 'check only nodes and shards, not groups'],
        [
          '--wait',
          'wait until the cluster has started, and a rolling restart can go on; ignores groups and refused writes',
        ],
        TIMEOUT,
      ],
    ],
  },
  {
    load: async () => (await import('./commands/bundle.ts')).BUNDLE_COMMANDS,
    rows: [
      [
        'bundle [file]',
        'logs, settings, metrics and topology in one .tar.gz for a bug report',
        ['--force', 'replace the file if it exists'],
      ],
    ],
  },
  {
    load: async () => (await import('./commands/map-commands.ts')).MAP_COMMANDS,
    rows: [
      ['status', 'overall health, nodes and shards; exit code 10 if unhealthy'],
      ['nodes', 'nodes, their states and addresses, what they lead'],
      ['shards', 'shards, their slots, leaders, replicas, sizes and load'],
      ['slots [key]', 'the owners of all slots, or of the slot of a key'],
      ['keyslot <key>', 'slot of a key, and who serves it'],
      ['topology', 'the cluster topology as JSON'],
      ['users', 'users on each node: what they use of their quotas, and what was refused'],
      ['readmit <node>', 'readmit a node that lost its data directory: docs/recovery.md'],
      [
        'recovery [acknowledge]',
        'what `slotcast recover` may have lost; `acknowledge` clears the notice',
      ],
      ['exec <word...>', 'send a command, following redirects: ctl exec -- XLEN orders'],
    ],
  },
  {
    load: async () => (await import('./commands/node-commands.ts')).NODE_COMMANDS,
    rows: [
      [
        'token',
        'create a join token for new nodes',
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
      [
        'activate <node>',
        'return a node to service after maintenance or a drain',
        ['--wait', 'retry while nodes start'],
        TIMEOUT,
      ],
      ['remove <node>', 'remove a drained node, or replace and remove one that is down', ...WAITS],
    ],
  },
  {
    load: async () => (await import('./commands/move-commands.ts')).MOVE_COMMANDS,
    rows: [
      [
        'moves',
        'slots and replicas that move: progress, rate, time left',
        ['--watch', 'keep reporting until nothing is left; with --json, one line per report'],
        TIMEOUT,
      ],
      ['transfer <shard> <node>', 'make a node the leader of a shard', ...WAITS],
      [
        'move-slots <ranges...>',
        'move slots: ctl move-slots 0-1999,5000 --to 2',
        ['--to <shard|node>', 'a shard such as 2, or a node such as n4'],
        DRY_RUN,
        ...WAITS,
      ],
      ['cancel <request>', 'cancel a move-slots request'],
      [
        'rebalance',
        'balance replicas, leaders and slots across the nodes',
        DRY_RUN,
        ['--apply', 'start the rebalance'],
        ['--stop', 'stop the rebalance in progress'],
        ['--keep-slots', 'do not move slots or create shards'],
        ...WAITS,
      ],
    ],
  },
  {
    load: async () => (await import('./commands/load-commands.ts')).LOAD_COMMANDS,
    rows: [
      [
        'load [action]',
        'the migration or restore in progress; `end` keeps its keys, `abort` removes them',
      ],
    ],
  },
  {
    load: async () => (await import('./commands/cluster-commands.ts')).CLUSTER_COMMANDS,
    rows: [
      [
        'set [name] [value]',
        'show the settings, or change one: replicas 5, copy-rate 8M, replace-after 10m, auto-balance off',
        ...WAITS,
      ],
      [
        'upgrade',
        'the cluster version, and the versions that its nodes support',
        ['--hold', 'hold the cluster version, so that you can roll back'],
        ['--release', 'let the cluster version upgrade automatically again'],
        ['--apply', 'upgrade the cluster version now'],
      ],
    ],
  },
]
