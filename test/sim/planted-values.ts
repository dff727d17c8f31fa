// Planted bugs in what waits, expires, is drawn by chance or belongs together: for the actors on lists, sets and
// strings.

import type { Planted } from './planted-bug.ts'

/** An answer was given; what becomes of the proposal is told to nobody. */
const DEAF = 'Object.assign(waiter, { answer() {}, fail() {}, stillWaits() {} })'

export const valueBugs: readonly Planted[] = [
  {
    name: 'blocked-pop-loses-its-number',
    what: 'a pop of a producer that waited is proposed again without its number, and serves twice (semantics.md 6)',
    edits: [
      {
        file: 'src/replica/blocking/blocked-write.ts',
        from: "producer: { id: Buffer.from(id, 'latin1').toString('utf8'), epoch, sequence },",
        to: 'producer: sequence < 0 ? { id, epoch, sequence } : null,',
      },
    ],
    caughtBy: { seeds: '1..80', likely: 2 },
  },
  {
    name: 'blocked-pop-is-not-done',
    what: 'a pop that is in the log when leadership goes is called surely not done, and asked for again',
    edits: [
      {
        file: 'src/replica/blocking/waiters.ts',
        from: 'if (waiter.inFlight) return\n    this.remove(waiter)\n    this.depose(waiter)',
        to: `this.#end(waiter, 'unblocked'); ${DEAF}`,
      },
    ],
    caughtBy: { tests: 'test/unit/replica/blocking/waiters.test.ts' },
  },
  {
    name: 'timeout-forgets-its-pop',
    what: 'a wait that ends in time is answered null although its pop is in the log',
    edits: [
      {
        file: 'src/replica/blocking/waiters.ts',
        from: "waiter.expired = true\n    if (!waiter.inFlight) this.#end(waiter, 'timeout')",
        to: `waiter.expired = true\n    this.#end(waiter, 'timeout'); ${DEAF}`,
      },
    ],
    caughtBy: { seeds: '1..200', likely: 68 },
  },
  {
    name: 'wake-forgotten',
    what: 'most changes wake nobody who waits for it',
    edits: [
      {
        file: 'src/machine/keys/keyspace.ts',
        from: 'this.shared.touched.add(',
        to: 'if (this.shared.changeNumber % 3 === 0) this.shared.touched.add(',
      },
    ],
    caughtBy: { tests: 'test/sim/alarms.test.ts' },
  },
  {
    name: 'chance-of-its-own',
    what: 'SPOP draws otherwise where somebody asked than on the other replicas (semantics.md 5)',
    edits: [
      {
        file: 'src/machine/set/commands/members-picked.ts',
        from: 'const isTaken = set.pop(at.prng, (bytes',
        to: 'if (at.asked) at.prng.next()\n  const isTaken = set.pop(at.prng, (bytes',
      },
    ],
    caughtBy: { seeds: '1..40', likely: 321 },
  },
  {
    name: 'expiry-by-own-clock',
    what: 'keys die somewhat earlier where somebody asked than on the other replicas (semantics.md 5)',
    edits: [
      {
        file: 'src/machine/entry-applier.ts',
        from: 'this.#keyspace.shared.begin(this.#at.now, this.index)',
        to: 'this.#keyspace.shared.begin(this.#at.asked ? this.#at.now + 20 : this.#at.now, this.index)',
      },
    ],
    caughtBy: { seeds: '1..40', likely: 1 },
  },
  {
    name: 'expires-extended-keys',
    what: 'the entry that removes dead keys removes those that were given more time meanwhile, too',
    edits: [
      {
        file: 'src/machine/keys/commands/active-expire.ts',
        from: 'state.expireDue(key, record => renewalOf(state, record, keys[i + 1] === key))',
        to: 'state.delete(key)',
      },
    ],
    caughtBy: { tests: 'test/unit/machine/keys/commands/expire.test.ts' },
  },
  {
    name: 'expiry-not-in-snapshot',
    what: 'a replica that takes a snapshot lets all keys live for ever',
    edits: [
      {
        file: 'src/machine/keys/key-table.ts',
        from: 'if (expiry !== 0) this.store.setExpiry(record, expiry)',
        to: 'record.expiry = 0',
      },
    ],
    caughtBy: { seeds: '1..40', likely: 233 },
  },
  {
    name: 'torn-cut',
    what: 'a snapshot shows what a key became while it was read: half of a transaction, or an entry twice',
    edits: [
      {
        file: 'src/machine/keys/keys-cut.ts',
        from: 'if (this.#isPending(record)) this.#early.keep(record)',
        to: 'if (record.number < 0) this.#early.keep(record)',
      },
    ],
    caughtBy: { seeds: '1..200', likely: 13 },
  },
  {
    name: 'set-is-no-change',
    what: 'who watches a key is not told that another client has overwritten it',
    edits: [
      {
        file: 'src/machine/string/commands/set.ts',
        from: '  state.noteChange(key)\n',
        to: '',
      },
    ],
    caughtBy: { seeds: '1..40', likely: 399 },
  },
  {
    name: 'half-a-transaction',
    what: 'the last command of a transaction is left out where nobody asked for its reply',
    edits: [
      {
        file: 'src/machine/transaction-run.ts',
        from: 'const reply = steps.runParsed(at)',
        to: 'const reply = at.asked || this.#left > 0 ? steps.runParsed(at) : EMPTY_ARRAY',
      },
    ],
    caughtBy: { seeds: '1..40', likely: 399 },
  },
  {
    name: 'room-is-told',
    what: 'MEMORY USAGE counts spare capacity of a list, which a restored replica does not have, and a producer keeps the reply',
    edits: [
      {
        file: 'src/machine/list/list.ts',
        from: 'blocks * BLOCK_OVERHEAD_BYTES + this.#bytes',
        to: 'this.#blocks.reduce((sum, { bytes }) => sum + BLOCK_OVERHEAD_BYTES + bytes.length, 0)',
      },
    ],
    caughtBy: { tests: 'test/unit/machine/producers/sessions.test.ts' },
  },
  {
    name: 'dead-keys-choose',
    what: 'RANDOMKEY of a producer draws from a row in which a replica that was not restored still has dead keys',
    edits: [
      {
        file: 'src/machine/keys/commands/keys.ts',
        from: 'state.random(at.prng, at.kept)',
        to: 'state.random(at.prng, false)',
      },
    ],
    caughtBy: { tests: 'test/unit/machine/producers/sessions.test.ts' },
  },
]
