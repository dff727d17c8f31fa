// The table of all limits for clients, for docs/reference/commands.md.

import { limits } from '../../src/base/limits.ts'

/** What is limited, the limit, and what happens beyond it. */
const ROWS: readonly (readonly [string, string, string])[] = [
  [
    'A value, or any argument',
    bytes(limits.valueBytesMax),
    '`ERR Protocol error: invalid bulk length`, with the limit',
  ],
  ['A key', bytes(limits.keyBytesMax), '`ERR key is longer than`'],
  [
    'A command with all arguments',
    bytes(limits.commandBytesMax),
    '`ERR Protocol error: too big command`',
  ],
  [
    'Arguments of a command',
    String(limits.argsMax),
    '`ERR Protocol error: invalid multibulk length`',
  ],
  [
    'A transaction',
    `${limits.transactionCommandsMax} commands, ${bytes(limits.transactionBytesMax)}`,
    '`ERR transaction is larger than` at the first command beyond the limit, then `EXECABORT`',
  ],
  [
    'Watched keys',
    `${limits.watchedKeysMax}, ${bytes(limits.watchedBytesMax)}`,
    '`ERR more than … are watched`',
  ],
  [
    'One reply, or all replies to one transaction',
    'half of `cluster.limits.unread_bytes_max`',
    '`ERR the reply is too large`. Ask for less at a time. XREAD returns as much as fits',
  ],
  [
    'Unread replies and messages of one client',
    '`cluster.limits.session_output_bytes_max`, `client-output-buffer-limit`',
    'the client is disconnected',
  ],
  [
    'Unread replies and messages of all clients',
    '`cluster.limits.unread_bytes_max`',
    'slow readers have to wait; then the client with the most is disconnected',
  ],
  [
    'Bytes that all clients have sent and the node keeps',
    '`cluster.limits.received_bytes_max`',
    'the client with the most is disconnected',
  ],
  [
    'Name of a client or its library',
    bytes(limits.clientNameBytesMax),
    '`ERR client name is longer than`',
  ],
  [
    'Time for a pattern on long names, in a command or transaction',
    `about ${limits.matchWorkMax / 1_000_000} ms`,
    '`ERR matching the pattern takes too long`',
  ],
  ['RESP connections', '`cluster.limits.connections_max`', '`ERR max number of clients reached`'],
  ['Data', '`cluster.limits.memory_bytes_max`', '`OOM` for commands that add data'],
]

export const LIMITS_TEXT = `## Limits

| What | Limit | Beyond the limit |
| --- | --- | --- |
${ROWS.map(row => `| ${row.join(' | ')} |\n`).join('')}
Each disconnect is logged with its reason, and counted in \`INFO stats\` and in the metrics \`clients_unread_cut_total\`
and \`clients_received_cut_total\`. Over gRPC, the node [resets calls](grpc.md#limits) instead, and logs at most one a second for
each connection that has sent too much.

The limit for a value is fixed, unlike Redis' \`proto-max-bulk-len\`, because a command is replicated as one log entry and
a huge one would block other clients and heartbeats. Store larger objects elsewhere, or split them.

A pipeline may have any length, as long as its input and its unread replies fit the limits for all clients.
`

function bytes(count: number): string {
  return count % (1024 * 1024) === 0 ? `${count / (1024 * 1024)} MiB` : `${count / 1024} KiB`
}
