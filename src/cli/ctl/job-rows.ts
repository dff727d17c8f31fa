// The arguments and flags of the commands of `slotcast ctl` for jobs.

import type { Flag, Section } from './section.ts'
import { parseMs } from './values.ts'

const BY: Flag = ['--by <kind>', 'what <job> is (default: id)', ['id', 'entry', 'schedule']]
const GROUP: Flag = ['--group <name>', 'a further group of the queue (default: workers)']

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
      GROUP,
    ],
    [
      'job <queue> <job>',
      'one job: state, data, progress, result, times, error with its stack, and attempts',
      BY,
      GROUP,
    ],
    [
      'add-job <queue> <json>',
      `add a job\n\nExample: slotcast ctl add-job mail '{"to": "ann"}' --id welcome-ann`,
      ['--id <id>', 'a job with an id that the queue remembers is not added again'],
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
      [
        '--timeout <time>',
        'give up after this time (default: never)',
        text => parseMs('--timeout', text),
      ],
    ],
    ['retry-job <queue> <job>', 'let a dead or delayed job run now', BY, GROUP],
    [
      'remove-job <queue> <job>',
      'delete a job or a schedule, cancel its handler, and free its id',
      BY,
      ['--group <name>', 'delete only the dead job of this further group'],
    ],
    [
      'configure-queue <queue>',
      'store settings that the defaults of workers leave alone; creates the queue\n\nExample: slotcast ctl configure-queue orders --partitions 16 --groups search --retention 7d',
      ['--partitions <n>', 'create the queue with this many partitions; the count cannot change'],
      ['--groups <a,b>', 'add groups beside workers, each of which gets every job'],
      ['--retention <time>', 'keep finished entries until they are this old; off: not by age'],
      ['--lease <time>', "how long a dead worker's jobs wait for another"],
      ['--max-deliveries <n>', 'failures before a job is dead; off: no limit'],
      ['--backoff <min,max>', 'the first and the longest wait after a failure, such as 1s,1m'],
      ['--rate <n/time>', 'how many jobs begin, such as 10/1s; off: no limit'],
      ['--keep-finished <n>', 'delete finished entries while the stream is longer; all: never'],
      ['--time-limit <time>', 'an attempt fails after this time; off: no limit'],
      ['--pause', 'begin no jobs until --resume'],
      ['--resume', 'resume a paused queue'],
    ],
    [
      'shorten-ids <queue> <time>',
      'shorten the time of the ids and results that a queue has now, also on a full node\n\nAn id is then free that long after its add. Later jobs have the time that their producer gives them.\nExample: slotcast ctl shorten-ids mail 1h',
      ['--yes', 'do not ask'],
    ],
    [
      'delete-queue <queue>',
      'delete a queue with its partitions, jobs, dead letters and ids\n\nIf it is interrupted, run it again.',
      ['--group <name>', 'delete only this group'],
      ['--yes', 'do not ask'],
    ],
  ],
}
