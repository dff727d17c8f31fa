// A fixed set of seeds of the model of the queue API, which must always pass.
//
// More seeds: `npm run sim -- --queues --seeds 1..2000`, and the same with `--meetings`.

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { IS_FULL } from '../support/full.ts'
import { runJournals } from './queue-model/journals/run.ts'
import { runSeed as runMeetings } from './queue-model/meetings/run.ts'
import { runServices } from './queue-model/services-run.ts'

const SEEDS = IS_FULL ? 150 : 36
const JOURNAL_SEEDS = IS_FULL ? 150 : 25
const MEETING_SEEDS = IS_FULL ? 500 : 30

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

const MUST_HAPPEN_IN_MEETINGS = [
  ...['cells replayed', 'done jobs found', 'duplicates', 'jobs replaced', 'replays'],
  ...['partitions refused', 'circles refused', 'cells answered from a recap'],
  ...(IS_FULL ? ['ids added again before a restore'] : []),
  ...(IS_FULL
    ? ['floods', 'partitions given', 'changed lists refused', 'retries refused', 'circles named']
    : []),
]

async function trySeeds(
  t: TestContext,
  run: typeof runServices | typeof runMeetings,
  seeds: number,
  must: readonly string[],
) {
  const happened = new Set<string>()
  for (let seed = 1; seed <= seeds; seed += 1)
    await t.test(`seed ${seed}`, async () => {
      const { failure, scenario, counts } = await run(seed)
      assert.equal(failure, null, `${scenario.slice(-40).join('\n')}\nseed ${seed}: ${failure}`)
      for (const [what, count] of counts) if (count > 0) happened.add(what)
    })
  assert.deepEqual(
    must.filter(what => !happened.has(what)),
    [],
  )
}

test('services that share queues lose, hide and reorder no job', t =>
  trySeeds(t, runServices, SEEDS, MUST_HAPPEN))

test('jobs keep their steps, and get their signals and the outcomes of their children', t =>
  trySeeds(t, runJournals, JOURNAL_SEEDS, MUST_HAPPEN_TO_JOURNALS))

test('jobs stay right when features meet', t =>
  trySeeds(t, runMeetings, MEETING_SEEDS, MUST_HAPPEN_IN_MEETINGS))
