// Planted bugs that each take out the fix of a fault where two features meet. The seeds were not picked for them.

import type { Planted } from './planted-bug.ts'

const MEETINGS = { seeds: '1..500', flags: ['--meetings'] }

export const meetingBugs: readonly Planted[] = [
  {
    name: 'retry-ignores-namesakes',
    what: 'a retry runs a dead job although a newer one has taken its id with `unique` or `replace`',
    edits: [
      {
        file: 'src/machine/stream/jobs/superseding.ts',
        from: "if (jobIdOf(letter.own) === '') return false",
        to: "if (jobIdOf(letter.own) === '' || group !== '') return false",
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'replace-drops-signal',
    what: '`replace` drops the signal that the delayed job has accepted',
    edits: [
      {
        file: 'src/machine/stream/jobs/transitions.ts',
        from: 'moveJournal(step, event.job, event.by)',
        to: '',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'removal-leaves-namesakes',
    what: 'a removal by id leaves the earlier jobs with that id',
    edits: [
      {
        file: 'src/machine/stream/jobs/actions.ts',
        from: 'if (search === null) return removeJob(queue, named, at)',
        to: 'if (true) return removeJob(queue, named, at)',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'restore-doubles-id',
    what: 'a restore brings a job back although its id was added again',
    edits: [
      {
        file: 'src/backup/restore/added-again.ts',
        from: 'if (queue === null || !adds?.size) return key',
        to: 'if (true) return key',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'retry-changes-key',
    what: 'the retry of a dead job has a new idempotency key',
    edits: [
      {
        file: 'src/machine/stream/jobs/origins.ts',
        from: 'const origin = isJob && notes !== undefined ? originOfLetter(own, notes) : null',
        to: 'const origin = null',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'replay-keeps-key',
    what: 'a replay has the idempotency key of the first run',
    edits: [
      {
        file: 'src/machine/stream/jobs/origins.ts',
        from: 'return replay === 0 ? birth :',
        to: 'return true ? birth :',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'replay-kills-steps',
    what: 'a replayed job with steps dies',
    edits: [
      {
        file: 'src/machine/stream/journal/commands/cells.ts',
        from: 'state.shared.level < JOB_KEYS_LEVEL',
        to: 'true',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'kept-job-lacks-data',
    what: '`get` does not show the data of a finished job that the queue has kept',
    edits: [
      {
        file: 'src/machine/stream/jobs/kept-jobs.ts',
        from: 'return fields === null ? job : { ...job, fields }',
        to: 'return job',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'flood-behind-parked-job',
    what: 'the jobs behind a parked one fill the group, and stop all tenants',
    edits: [
      {
        file: 'src/machine/stream/tenants/window.ts',
        from: 'level < OWN_KEYS_LEVEL ? stalledUnlessParked : stalledOf',
        to: 'stalledUnlessParked',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'keys-share-hash',
    what: 'a job waits for another ordering key with the same 32 bits',
    edits: [
      {
        file: 'src/machine/stream/delivery/lanes.ts',
        from: 'const isLate = level >= OWN_KEYS_LEVEL',
        to: 'const isLate = level > OWN_KEYS_LEVEL',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'ended-pause-exempts',
    what: 'a tenant whose own pause is over escapes the pause of all tenants',
    edits: [
      {
        file: 'src/machine/stream/tenants/queue-tenants.ts',
        from: 'if (this.pausesAll && limits.pausedUntil > 0)',
        to: 'if (this.pausesAll && limits.pausedUntil < 0)',
      },
      {
        file: 'src/machine/stream/tenants/configuring.ts',
        from: 'if (step.at.level >= OWN_KEYS_LEVEL) dropEndedPauses(step, tenants)',
        to: 'if (step.at.level > OWN_KEYS_LEVEL) dropEndedPauses(step, tenants)',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'circle-unnamed',
    what: 'health does not name parents that wait for each other',
    edits: [
      {
        file: 'src/broker/queue-monitor/circles.ts',
        from: 'return { waits: search.waits, lacksEntries: search.lacksEntries }',
        to: 'return { waits: [], lacksEntries: search.lacksEntries }',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'partitions-drop-ids',
    what: 'a queue gets partitions, and forgets its ids and results',
    edits: [
      {
        file: 'src/machine/stream/jobs/conversion.ts',
        from: 'const obstacle = obstacleIn(state, key, stream) ?? idObstacle(state, key, stream)',
        to: 'const obstacle = obstacleIn(state, key, stream)',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'worker-cuts-retention',
    what: "a worker's `keepFinished` cuts a retention short",
    edits: [
      {
        file: 'src/machine/stream/jobs/definition.ts',
        from: 'if (level >= KEEPING_LEVEL && maxAge !== NO_LIMIT) {',
        to: 'if (level < 0) {',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'removal-takes-parked',
    what: 'removing all delayed jobs also removes the parked ones',
    edits: [
      {
        file: 'src/broker/jobs/matching.ts',
        from: 'const filter = filterOf(request, commands)',
        to: 'const filter = request.filter',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'caught-step-runs-again',
    what: 'a step whose error was caught runs again',
    edits: [
      {
        file: 'src/broker/jobs/journal/caught-errors.ts',
        from: 'if (left === 0 || commands',
        to: 'if (true || commands',
      },
    ],
    caughtBy: MEETINGS,
  },
  {
    name: 'children-not-compared',
    what: 'a parent whose list has changed gets the results of other items',
    edits: [
      {
        file: 'src/broker/jobs/journal/children-call.ts',
        from: 'return queue === this.#request.queue && marks.length === this.#count && digest === this.#digest',
        to: 'return queue === this.#request.queue',
      },
    ],
    caughtBy: MEETINGS,
  },
]
