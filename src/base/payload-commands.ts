// Goes through the commands of an entry without applying them.

import { Argv } from './argv.ts'
import { assert } from './assert.ts'
import { parseMarked } from './database.ts'
import { AGAIN_MARK, PAYLOAD_HEADER_BYTES, PRODUCER_MARK, readProducerMark } from './payload.ts'
import { readTransaction, TRANSACTION_MARK } from './transaction.ts'

/**
 * Visits the first `count` commands of a payload, and each command of those that are transactions.
 *
 * @param visit `argv` is valid until the next call
 * @returns where they end
 */
export function visitCommands(
  payload: Buffer,
  count: number,
  visit: (argv: Argv, position: number, isInTransaction: boolean) => void,
): number {
  const argv = new Argv()
  let at = PAYLOAD_HEADER_BYTES
  for (let position = 0; position < count; position += 1) {
    if (payload[at] === PRODUCER_MARK) at = readProducerMark(payload, at).end
    const transaction = payload[at] === TRANSACTION_MARK ? readTransaction(payload, at) : null
    at = transaction?.start ?? (payload[at] === AGAIN_MARK ? at + 1 : at)
    for (let left = transaction?.count ?? 1; left > 0; left -= 1) {
      at = parseMarked(argv, payload, at, payload.length)
      assert(at > 0, 'an entry has whole commands')
      visit(argv, position, transaction !== null)
    }
  }
  return at
}
