// Planted bugs in the journals of jobs. The model of queue-model/journals/ must find each.

import type { Planted } from './planted-bug.ts'

const MODEL = { seeds: '1..200', flags: ['--journals'] }
const MACHINE = 'src/machine/stream/journal'
const BROKER = 'src/broker/jobs/journal'

export const journalBugs: readonly Planted[] = [
  {
    name: 'step-without-fence',
    what: 'a step is stored although a later delivery holds the lease',
    edits: [
      {
        file: `${MACHINE}/commands/leased.ts`,
        from: ' || !isOwnAttempt(group, { owner, delivery })',
        to: '',
      },
      {
        file: `${BROKER}/cell-calls.ts`,
        from: 'if (!held?.attempt.isLeased || refusal !== null) {',
        to: 'if (held === undefined || refusal !== null) {',
      },
    ],
    caughtBy: { ...MODEL, likely: 5 },
  },
  {
    name: 'cell-written-twice',
    what: 'a second signal replaces the first',
    edits: [
      {
        file: `${MACHINE}/signals.ts`,
        from: 'if (found?.endedAt) return',
        to: 'if (false) return',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'parked-without-check',
    what: 'a job parks although its cell was filled since its handler asked',
    edits: [
      {
        file: `${MACHINE}/parking.ts`,
        from: 'if (isFinal(journal, cell)) return now\n',
        to: '\n',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'child-counted-twice',
    what: 'a parent counts outcomes, and so takes a repeated one for that of another child',
    edits: [
      {
        file: `${MACHINE}/children.ts`,
        from: 'const { index } = given',
        to: `const other = marks.indexOf(MARK.open)
    const isRepeated = marks.latin1Slice(given.index, given.index + 1) === MARK.done
    const index = isRepeated && other >= 0 ? other : given.index`,
      },
    ],
    caughtBy: { ...MODEL, likely: 4 },
  },
  {
    name: 'letter-not-kept',
    what: 'a letter is forgotten before it has arrived',
    edits: [
      {
        file: `${BROKER}/courier.ts`,
        from: '    deliverAll(deliveries, (kept, error) => {',
        to: `    if (letters.length > 0) commands.run(['XJOB', 'SENT', source, ...letters.map(({ key }) => key)], () => {})
    deliverAll(deliveries, (kept, error) => {`,
      },
    ],
    caughtBy: { ...MODEL, likely: 14 },
  },
  {
    name: 'lost-child-not-sought',
    what: 'a parent does not look for children that have left no letter',
    edits: [
      {
        file: `${BROKER}/children-call.ts`,
        from: "cell.state !== 'waiting' || cell.phase === 'hold'",
        to: "cell.state !== 'waiting' || cell.phase === 'hold' || cell.phase === 'look'",
      },
    ],
    caughtBy: { ...MODEL, likely: 15 },
  },
  {
    name: 'parent-sleeps-for-weeks',
    what: 'a parent does not wake each hour to look for its children',
    edits: [
      {
        file: `${MACHINE}/parking.ts`,
        from: 'children.isSealed ? lookMs : POSTPONE_MS',
        to: 'children.isSealed ? PARKED_MS_MAX : POSTPONE_MS',
      },
    ],
    caughtBy: { ...MODEL, likely: 8 },
  },
  {
    name: 'children-added-blindly',
    what: 'the adds of children are repeated without a lookup, although their ids may have expired',
    edits: [
      {
        file: `${BROKER}/children-call.ts`,
        from: 'else if (cell.token === token) this.#add',
        to: "else if (cell.phase === 'add') this.#add",
      },
    ],
    caughtBy: { ...MODEL, likely: 19 },
  },
  {
    name: 'child-id-not-remembered',
    what: 'the id of a child is free at once, so two calls that both miss it both add it',
    edits: [
      {
        file: `${BROKER}/children-call.ts`,
        from: 'useTable: true, isBatch: true }',
        to: 'useTable: true, isBatch: true, rememberMs: 1 }',
      },
    ],
    caughtBy: { ...MODEL, likely: 6 },
  },
  {
    name: 'removal-spares-grandchildren',
    what: 'a child that is removed with its parent keeps its own children',
    edits: [
      {
        file: `${MACHINE}/job-events.ts`,
        from: 'if (isRemoved) for',
        to: 'if (isRemoved && !(globalThis as { isRecall?: boolean }).isRecall) for',
      },
      {
        file: `${MACHINE}/commands/child-jobs.ts`,
        from: 'if (link.round <= parent.round) removeJob(queue, id, at)',
        to: `Object.assign(globalThis, { isRecall: true })
  if (link.round <= parent.round) removeJob(queue, id, at)
  Object.assign(globalThis, { isRecall: false })`,
      },
    ],
    caughtBy: { ...MODEL, likely: 11 },
  },
  {
    name: 'retry-repeats-all-children',
    what: 'the retry of a parent runs its children again although they are done',
    edits: [
      {
        file: `${MACHINE}/children.ts`,
        from: 'children.marks.replaceAll(MARK.failed, MARK.open)',
        to: 'MARK.open.repeat(children.marks.length)',
      },
      {
        file: `${MACHINE}/commands/child-jobs.ts`,
        from: "standing.state !== 'lost'",
        to: "standing.state === 'unfinished'",
      },
    ],
    caughtBy: { ...MODEL, likely: 8 },
  },
]
