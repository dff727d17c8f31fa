// A fixed set of seeds of the model of the queue API, which must always pass.
//
// More seeds: `npm run sim -- --queues --seeds 1..2000`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IS_FULL } from '../support/full.ts'
import { runJournals } from './queue-model/journals/run.ts'
import { runServices } from './queue-model/services-run.ts'

const SEEDS = IS_FULL ? 150 : 36
const JOURNAL_SEEDS = IS_FULL ? 150 : 25

/** Things that must have happened in the set, or it proves nothing of them. */
const MUST_HAPPEN = [
  ...['faults', 'clock jumps', 'add', 'XADD', 'configure', 'describe', 'get', 'wait', 'retry'],
  ...['remove', 'cancel', 'redrive', 'seek', 'deleteGroup', 'delete', 'DEL', 'jobs duplicate'],
  'addBatch',
  'list',
  ...['tables that were swept', 'tables with several generations', 'tables with copies'],
  ...['unique adds of an unfinished id', 'unique adds of a finished id', 'jobs replaced'],
  ...['done', 'failed', 'rejected', 'released', 'timeout', 'crashed'].map(how => `attempts ${how}`),
  ...[
    'slot moves',
    'slot moves under a fault',
    'late acks',
    'results of get',
    'results of wait',
    'results among several',
  ],
  ...[
    'schedules listed',
    'schedules removed',
    'schedules ended',
    'replays',
    'replays of retried jobs',
  ],
  ...['configureTenant', 'jobs in backlogs', 'jobs that overtake another tenant', 'rates'],
  'starts that reach a limit of running jobs',
  // These are too rare for a few seeds.
  ...(IS_FULL
    ? [
        'late failures',
        'rates across a fault',
        'redrives of several pages',
        'deaths during a redrive',
        'runs in their turn',
        'schedules listed after a change of partition',
      ]
    : []),
]

const MUST_HAPPEN_TO_JOURNALS = [
  ...['steps replayed', 'late results of steps', 'deadlines reached', 'signals returned'],
  ...['accepted', 'duplicate', 'late'].map(how => `signals ${how}`),
  ...['done', 'dead', 'removed', 'lost', 'timeout', 'recalled'].map(how => `children ${how}`),
  ...['grandchildren recalled', 'retries of failed children', 'parked jobs seen', 'letters seen'],
  ...['outages while children were added', 'restores of all queues', 'restores of one queue'],
  ...['letters stranded', 'adds of children held up'],
]

/** A test for each seed, because the limit on a test's time would otherwise count for all of them together. */
function trySeeds(claim: string, run: typeof runServices, seeds: number, must: readonly string[]) {
  const happenedIn: string[][] = []
  const trySeed = (seed: number): string[] => {
    const { failure, scenario, counts } = run(seed)
    assert.equal(failure, null, `${scenario.slice(-40).join('\n')}\nseed ${seed}: ${failure}`)
    happenedIn[seed] = [...counts].filter(([, count]) => count > 0).map(([what]) => what)
    return happenedIn[seed]
  }
  const all = Array.from({ length: seeds }, (_, i) => i + 1)
  for (const seed of all) test(`${claim}: seed ${seed}`, () => void trySeed(seed))
  test(claim, () => {
    const happened = new Set(all.flatMap(seed => happenedIn[seed] ?? trySeed(seed)))
    assert.deepEqual(
      must.filter(what => !happened.has(what)),
      [],
    )
  })
}

trySeeds(
  'services that share queues lose, hide and reorder no job',
  runServices,
  SEEDS,
  MUST_HAPPEN,
)

trySeeds(
  'jobs keep their steps, and get their signals and the outcomes of their children',
  runJournals,
  JOURNAL_SEEDS,
  MUST_HAPPEN_TO_JOURNALS,
)
