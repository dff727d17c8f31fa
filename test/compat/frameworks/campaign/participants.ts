// The frameworks of a campaign, and what each does by itself when a connection breaks.
//
// A program gets its role as argument, and its target as framework.ts describes. It appends to CAMPAIGN_JOURNAL.
//
//   produce   adds the jobs 0, 1, 2, ... one after the other, CAMPAIGN_RATE a second at most. A job whose number is a
//             multiple of CAMPAIGN_DELAYED_EVERY is due after CAMPAIGN_DELAY_MS. Ends when the file CAMPAIGN_END exists.
//   work      runs jobs, each for 20 ms
//   list      notes the jobs that are stored, and ends
//   contend   takes and releases the lock. A further argument is the number of the contender, 0 or 1.

import { cachePath, type Framework, programPath } from '../framework.ts'
import { installGo } from '../install.ts'
import { installNodePackages } from '../node-frameworks.ts'
import { withCeleryAndRq } from '../python-frameworks.ts'
import { findSidekiq } from '../ruby-frameworks.ts'
import type { Habits } from './verdict.ts'

export type Participant = Pick<Framework, 'name' | 'install' | 'command'> & {
  readonly hasCluster: boolean
  /** Null: it is the lock, and has no jobs. */
  readonly habits: Habits | null
  /** Jobs a second that its workers can do on a busy machine. Absent: any rate of a campaign is below that. */
  readonly rateMax?: number
  /** Absent: `WORKERS`. */
  readonly workers?: number
}

/** Processes of a framework that work or contend. */
export const WORKERS = 2

/** Jobs have IDs, and stay in the server until their worker has reported their end or its lease is over. */
const CAREFUL: Habits = { repeatsAfterMs: 30_000 }

export const PARTICIPANTS: readonly Participant[] = [
  {
    name: 'bullmq',
    hasCluster: true,
    habits: CAREFUL,
    install: installNodePackages,
    command: [process.execPath, programPath('node/bullmq-campaign.mjs')],
  },
  {
    name: 'celery',
    hasCluster: false,
    // After a broken connection a worker puts all unacknowledged tasks back, also those that run.
    habits: { repeatsAfterMs: 0 },
    ...withCeleryAndRq('celery_campaign.py'),
  },
  {
    name: 'sidekiq',
    hasCluster: false,
    // The client sends LPUSH again when its reply is lost.
    habits: { repeatsAfterMs: 0 },
    install: findSidekiq,
    command: ['ruby', programPath('ruby/sidekiq_campaign.rb')],
  },
  {
    name: 'rq',
    hasCluster: false,
    // A worker takes a job by BLMOVE. It ends if it cannot report the end of a job, and that job is tried again.
    habits: { repeatsAfterMs: 0 },
    // A worker runs one job at a time, and waits for 20 replies for each. On a busy machine it does 3 jobs a second.
    rateMax: 4,
    workers: 4,
    ...withCeleryAndRq('rq_campaign.py'),
  },
  {
    name: 'asynq',
    hasCluster: true,
    habits: CAREFUL,
    install: () => installGo(programPath('go'), cachePath('asynq-campaign'), './campaign'),
    command: [cachePath('asynq-campaign')],
  },
  { name: 'lock', hasCluster: true, habits: null, ...withCeleryAndRq('lock_campaign.py') },
]
