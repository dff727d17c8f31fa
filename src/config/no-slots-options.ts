// The rows of table.ts that concern only a cluster without slots.

import type { Option } from './option.ts'
import { SENTINEL_NAME } from './shapes.ts'

export const NO_SLOTS_OPTIONS = {
  'cluster.sentinel_name': {
    kind: 'text',
    default: 'mymaster',
    shape: SENTINEL_NAME,
    doc: 'Without slots: the leader’s name in `SENTINEL MASTERS`, which redis-py reads. Other Sentinel commands accept any name.',
  },
  'cluster.sentinel_port_offset': {
    kind: 'integer',
    default: 0,
    range: [0, 60_000],
    doc: 'Without slots: the node also listens on its RESP port plus this offset, as a [Sentinel](../no-slots.md#sentinel). 0 opens no such port.',
  },
  'cluster.forward_writes': {
    kind: 'flag',
    default: false,
    doc: 'Without slots: followers forward RESP writes to the leader instead of answering `READONLY`.',
  },
  'cluster.redeliver_pops': {
    kind: 'flag',
    default: true,
    doc: 'Without slots: a new leader puts back [blocking pops](../no-slots.md#blocking-pops) whose reply may be lost, so a failover can deliver twice. `false` can lose them instead.',
  },
  'cluster.redeliver_window_ms': {
    kind: 'duration',
    default: 100,
    range: [0, 5000],
    doc: 'Pops answered this shortly before a failover are also put back, unless the client has popped again. 0 turns this off.',
  },
  'cluster.redeliver_window_for': {
    kind: 'choice',
    default: 'relayed',
    choices: ['relayed', 'all'],
    doc: '`relayed` gives that window to Celery’s pops and to scripts that take due jobs (Sidekiq, Huey), `all` to every blocking pop. Celery needs `all` with a changed `sep` or `priority_steps`.',
  },
} as const satisfies Record<string, Option>

export const SENTINEL_LOGIN_OPTIONS = {
  'node.sentinel.password': {
    kind: 'secret',
    default: '',
    guards: true,
    doc: 'A password for the [Sentinel port](../no-slots.md#logins) only, which then always needs a login. Give all nodes the same. Prefer the file.',
  },
  'node.sentinel.password_file': {
    kind: 'path',
    default: '',
    guards: true,
    doc: 'File with that password.',
  },
  'node.sentinel.open': {
    kind: 'flag',
    default: false,
    doc: 'Lets clients find the leader at the Sentinel port without a login, although the data needs one.',
  },
} as const satisfies Record<string, Option>
