// The value of a key.
//
// To add a type:
//
//   1. Add its name at the end of VALUE_TYPES. The compiler then names what else has to know it: the class and its
//      builder (value-types.ts), DUMP (dump.ts).
//   2. Write a class that is a `Value`, with its `Cut` and `Builder` for snapshots (part.ts), and with `fork`: an
//      equal value that shares its memory, and may take its place in an undo (undo/savepoint.ts).
//   3. Add its commands (command.ts has the steps), and its group to the `group` of `CommandFacts`.
//   4. Add its keyspace events (key-events.ts, broker/pubsub/keyspace-events.ts).
//   5. If commands wait for it (BZPOPMIN), name their queue in blocking-queues.ts and count in `Blocking.servable`.
//   6. If many keys will have small values of it, give these a packed form (packed-value.ts).

import type { Cut } from '../encoding/part.ts'

/** Types by their number in snapshots. The order never changes, because files contain the numbers. */
export const VALUE_TYPES = ['stream', 'list', 'set', 'string', 'hash', 'zset'] as const

/** A type, by the name that TYPE answers. */
export type ValueType = (typeof VALUE_TYPES)[number]

export interface Value {
  readonly type: ValueType
  /** What OBJECT ENCODING answers. */
  readonly encoding: string
  /**
   * Approximate size in bytes. A stream extrapolates from its first `samples` blocks. Counts the
   * content and not the spare capacity, which differs between replicas.
   */
  memoryBytes(samples: number): number
  /** The value as of now, whatever changes later (part.ts). */
  cut(): Cut
  /**
   * An equal value with its own memory, copied block by block. Sharing until the first change would
   * cost less, but a restored replica would then hold more than its leader accounts for, and a
   * command that only removes could fill the memory.
   */
  copy(): Value
}
