// MEMORY USAGE: the memory of one key. The other subcommands are about the node, so the broker has them.

import type { Argv } from '../../../base/argv.ts'
import { command } from '../../commands/command-info.ts'
import { container } from '../../commands/containers.ts'
import { parseInteger } from '../../integers.ts'
import { type ErrorReply, integer, NULL, notInteger, syntaxError } from '../../replies/reply.ts'
import { Stream } from '../../stream/stream.ts'
import type { Value } from '../value.ts'

/** Blocks of a value that are measured, unless SAMPLES is given. */
const SAMPLES_DEFAULT = 5
/** A key's record, and its entry in the map of keys. */
const KEY_BYTES = 160

type Usage = { readonly key: string; readonly samples: number }

function parse(argv: Argv): Usage | ErrorReply {
  let samples = SAMPLES_DEFAULT
  for (let i = 3; i < argv.count; i += 2) {
    if (!argv.is(i, 'SAMPLES') || i + 1 === argv.count) return syntaxError
    const asked = parseInteger(argv, i + 1)
    if (asked === null) return notInteger
    if (asked < 0) return syntaxError
    samples = asked === 0 ? Number.POSITIVE_INFINITY : Number(asked)
  }
  return { key: argv.latin1(2), samples }
}

/** What MEMORY USAGE returns. */
export function usedBytesOf(key: string, value: Value, samples = SAMPLES_DEFAULT): number {
  // A key counts the same wherever its entries are.
  const stored = value instanceof Stream ? value.storedBytes : 0
  return KEY_BYTES + key.length + value.memoryBytes(samples) + stored
}

export const memoryUsage = command('memory|usage', {
  parse,
  query(keyspace, { key, samples }) {
    const value = keyspace.peek(key)
    if (value === null) return NULL
    return integer(usedBytesOf(key, value, samples))
  },
})

/** The container for transactions, which the machine runs alone. Clients get the broker's. */
export const memoryInTransactions = container('memory', [memoryUsage], null)
