// The arguments and flags of the commands of `slotcast ctl` for jobs.

import type { Flag, Section } from './section.ts'
import { parseMs } from './values.ts'

const BY: Flag = ['--by <kind>', 'what <job> is (default: id)', ['id', 'entry', 'schedule']]
const GROUP: Flag = ['--group <name>', 'an additional group of the queue (default: workers)']
const TENANT: Flag = ['--tenant <name>', 'the tenant to which the id belongs']
const FILTER: readonly Flag[] = [
  ['--tenant <name>', "only the jobs of this tenant; '': those without one"],
  ['--id-prefix <text>', 'only the jobs whose id begins with this'],
  [
    '--error <text>',
    'only the jobs whose last error contains this; `lease` finds crashes, and `timeout` time limits',
  ],
  ['--parked', 'only the delayed jobs that wait for a sleep, a signal or children'],
  ['--no-parked', 'only the jobs that are not parked; `remove-jobs` assumes this'],
]

export const JOB_QUEUES_SECTION: Section = {
  load: async () => (await import('./commands/queue-commands.ts')).QUEUE_COMMANDS,
  rows: [
    [
      'queues [pattern]',
      "queues of jobs: waiting, running, delayed and dead jobs, rate, workers and ids\n\nExample: slotcast ctl queues 'mail*' --sort dead",
      [
        '--sort <figure>',
        'largest first (default: name)',
        ['name', 'waiting', 'running', 'delayed', 'dead', 'rate'],
      ],
      ['--count <n>', 'how many (default: 100)'],
      ['--after <cursor>', 'the cursor that the previous page printed'],
    ],
  ],
}

export const JOB_SECTION: Section = {
  load: async () => (await import('./commands/keyed-commands.ts')).KEYED_COMMANDS,
  rows: [
    [
      'jobs <queue> [state]',
      'the counts, ids and settings of a queue, or its jobs in one state\n\nThe states are delayed, waiting, running, done, dead and schedules. Dead and done jobs come newest first.\nExits with 10 if the counts lack partitions that do not answer.',
      ['--count <n>', 'how many (default: 100)'],
      ['--after <cursor>', 'the cursor that the previous page printed'],
      ['--partitions', 'also the counts and the key of each partition'],
      ...FILTER,
      GROUP,
    ],
    [
      'job <queue> <job>',
      'one job: state, data, progress, result, times, error with its stack, attempts, steps and children',
      BY,
      TENANT,
      GROUP,
    ],
    [
      'add-job <queue> <json>',
      `add a job\n\nExample: slotcast ctl add-job mail '{"to": "ann"}' --id welcome-ann`,
      ['--id <id>', 'a job with an id that the queue remembers is not added again'],
      ['--tenant <name>', 'whose job it is; tenants take turns, and each has its own ids'],
      ['--order <value>', 'jobs with the same value run one at a time'],
      ['--delay <time>', 'the job arrives after this time'],
      ['--time-limit <time>', 'an attempt fails after this time'],
      ['--keep-result', "store the handler's result; needs --id"],
      ['--unique <while>', 'with `unfinished`, the id is taken only until its job has ended'],
      ['--replace', 'replace a delayed job with this id, or else add a new one'],
    ],
    [
      'wait-job <queue> <id>',
      'wait until a job has ended, and show it\n\nExits with 1 if it is dead or unknown, and with 10 after the timeout.',
      TENANT,
      [
        '--timeout <time>',
        'give up after this time (default: never)',
        text => parseMs('--timeout', text),
      ],
    ],
    ['retry-job <queue> <job>', 'let a dead or delayed job run now', BY, TENANT, GROUP],
    [
      'signal-job <queue> <job> <name> [json]',
      `give a job the value that it waits for, or will wait for (default: true)\n\nExits with 1 if the job keeps an earlier value, or its wait has timed out.\nExample: slotcast ctl signal-job orders order-7 approval '{"by": "ann"}'`,
      ['--by <kind>', 'what <job> is (default: id)', ['id', 'entry']],
      TENANT,
    ],
    [
      'remove-job <queue> <job>',
      'delete a job or a schedule, cancel its handler, and free its id',
      BY,
      TENANT,
      ['--group <name>', 'delete only the dead job of this additional group'],
    ],
    [
      'retry-jobs <queue> <state>',
      'let all dead or delayed jobs that fit a filter run now\n\nExample: slotcast ctl retry-jobs mail dead --tenant acme --error timeout',
      ...FILTER,
      GROUP,
    ],
    [
      'remove-jobs <queue> <state>',
      'delete all jobs in one state that fit a filter, and free their ids\n\nThe states are delayed, waiting, running, done and dead.\nExample: slotcast ctl remove-jobs mail waiting --tenant acme',
      ...FILTER,
      GROUP,
      ['--yes', 'do not ask'],
    ],
    [
      'tenants <queue>',
      "each tenant's waiting, running and dead jobs, oldest wait and limits",
      ['--count <n>', 'how many (default: 100)'],
      ['--after <cursor>', 'the cursor that the previous page printed'],
      GROUP,
    ],
    [
      'configure-tenant <queue> <tenant>',
      "give one tenant limits of its own, or pause or resume it\n\nThe name '' stands for the jobs without a tenant.\nExample: slotcast ctl configure-tenant mail acme --weight 3 --concurrency 20",
      ['--concurrency <n>', 'how many of its jobs run at once; off: no limit'],
      ['--rate <n/time>', 'how many of its jobs begin, such as 10/1s; off: no limit'],
      ['--weight <n>', 'its share of the workers beside other busy tenants, from 1 to 1000'],
      ['--pause', 'begin none of its jobs until --resume'],
      ['--pause-for <time>', 'begin none of its jobs for this time'],
      ['--resume', 'resume a paused tenant'],
      ['--reset', "first forget its settings, so that it has the queue's defaults"],
    ],
    [
      'configure-queue <queue>',
      'store settings that the defaults of workers leave alone; creates the queue\n\nExample: slotcast ctl configure-queue orders --partitions 16 --groups search --retention 7d',
      ['--partitions <n>', 'create the queue with this many partitions; the count cannot change'],
      ['--groups <a,b>', 'create additional groups beside workers, each of which gets every job'],
      ['--retention <time>', 'keep finished jobs until they are this old; off: not by age'],
      ['--lease <time>', "how long a dead worker's jobs wait for another"],
      ['--max-attempts <n>', 'failed attempts before a job is dead; off: no limit'],
      ['--max-deliveries <n>', 'another name for --max-attempts'],
      ['--backoff <min,max>', 'the first and the longest wait after a failure, such as 1s,1m'],
      ['--rate <n/time>', 'how many jobs begin, such as 10/1s; off: no limit'],
      ['--keep-finished <n>', 'delete finished jobs while the queue is longer; all: never'],
      ['--time-limit <time>', 'an attempt fails after this time; off: no limit'],
      ['--pause', 'begin no jobs until --resume'],
      ['--resume', 'resume a paused queue'],
      ['--max-running <n>', 'how many jobs all workers together run at once; off: no limit'],
      ['--tenant-concurrency <n>', 'how many jobs of each tenant run at once; off: no limit'],
      ['--tenant-rate <n/time>', 'how many jobs of each tenant begin; off: no limit'],
      ['--tenant-weight <n>', 'the weight of each tenant that has none of its own'],
      ['--pause-tenants', 'pause each tenant, except those that are resumed one by one'],
      ['--resume-tenants', 'end that pause'],
      ['--reset-tenants', 'first forget the defaults of tenants; their own settings stay'],
    ],
    [
      'shorten-ids <queue> <time>',
      'shorten the time of the ids and results that a queue has now, also on a full node\n\nAn id is then free that long after its add. Later jobs have the time that their producer gives them.\nExample: slotcast ctl shorten-ids mail 1h',
      ['--yes', 'do not ask'],
    ],
    [
      'delete-queue <queue>',
      'delete a queue with its partitions, jobs and ids\n\nIf it is interrupted, run it again.',
      ['--group <name>', 'delete only this group'],
      ['--yes', 'do not ask'],
    ],
  ],
}
