// Goes through the commands of a batch that is not proposed yet.

import { Argv } from '../../../base/argv.ts'
import { parseMarked } from '../../../base/database.ts'
import { readTransaction, TRANSACTION_MARK } from '../../../base/transaction.ts'
import { type CommandSpec, isError } from '../../command.ts'
import { machineTable } from '../../commands/table.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { keysOf } from '../../keys-of.ts'
import { runScript } from '../../scripts/commands/scripts.ts'
import { keyCountOf, WORD } from '../../scripts/script-run.ts'
import { laterKeyOf } from '../delivery/companions.ts'
import { mayNameIds } from '../jobs/table/id-keys.ts'
import { cellsKeyOf, tableKeyOf } from '../jobs/table/table-key.ts'
import type { Stream } from '../stream.ts'

/** A table answers these for the keys of its ids (jobs/table/id-keys.ts). */
const READS_IDS = ['get', 'exists', 'ttl', 'pttl', 'expiretime', 'pexpiretime']
const argv = new Argv()

/** Visits the command at `start`, or each one of the transaction there, but no step of a move or a load. */
export function visitCommands(
  payload: Buffer,
  start: number,
  visit: (spec: CommandSpec, argv: Argv) => void,
): void {
  const head = payload[start] === TRANSACTION_MARK ? readTransaction(payload, start) : null
  let at = head?.start ?? start
  for (let left = head?.count ?? 1; left > 0; left -= 1) {
    at = parseMarked(argv, payload, at, payload.length)
    const spec = machineTable.find(argv)
    if (!isError(spec)) visit(spec, argv)
  }
}

/** Whether the command may read blocks that no forecast names. */
export function readsUnforeseen(spec: CommandSpec, command: Argv): boolean {
  if (spec.query === undefined) return spec === runScript
  if (READS_IDS.includes(spec.name)) return mayNameIds(command)
  return spec.group === 'stream' || spec.name === 'dump'
}

/** The streams among the keys of a command, and those of their delayed entries and tables if it may use them. */
export function streamsOf(keyspace: Keyspace, spec: CommandSpec, command: Argv): Stream[] {
  const words =
    spec === runScript
      ? Array.from({ length: keyCountOf(command) }, (_, i) => WORD.KEYS + i)
      : keysOf(spec, command)
  const keys = words.map(word => command.key(word))
  const mayDelay =
    spec === runScript || spec.name.startsWith('xadd') || spec.name.startsWith('xjob|')
  const companions = keys.flatMap(key => [
    mayDelay ? laterKeyOf(key) : null,
    tableKeyOf(key),
    cellsKeyOf(key),
  ])
  return keys.concat(companions.filter(key => key !== null)).flatMap(key => {
    const value = keyspace.inspect(key)
    return value?.type === 'stream' ? value : []
  })
}

/** Those of them with extents. */
export function storedStreamsOf(keyspace: Keyspace, spec: CommandSpec, command: Argv): Stream[] {
  return streamsOf(keyspace, spec, command).filter(({ storedBytes }) => storedBytes > 0)
}
