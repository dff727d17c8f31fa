// What the programs of a campaign have noted, in a file outside the server.
//
// Each line is `EVENT NUMBER TIME`, with the time in ms since 1970. All processes of a framework append to one file.
//
//   add JOB      the producer begins to add the job, and tries until it is acknowledged
//   added JOB    the framework has acknowledged it
//   ran JOB      a worker runs it
//   report JOB   a worker begins to send the report of its end. Only a framework that may send it late notes this
//   stored JOB   after the campaign, the framework still lists it as a job that has not succeeded
//   held SINCE   a contender has held the lock from SINCE until TIME

import { readFileSync } from 'node:fs'

/** Times in ms since 1970. */
export type Span = { readonly from: number; readonly to: number }

export type Job = {
  readonly number: number
  readonly addAt: number
  /** Null: it was never acknowledged. */
  addedAt: number | null
  readonly runs: number[]
  readonly reports: number[]
  isStored: boolean
}

export type Journal = { readonly jobs: readonly Job[]; readonly holds: readonly Span[] }

const LINE = /^(add|added|ran|report|stored|held) (\d+) (\d+)$/

/** @throws for a line of another form, and for a job that nobody has added */
export function parseJournal(text: string): Journal {
  const jobs = new Map<number, Job>()
  const holds: Span[] = []
  // A last line without its end is still being written.
  for (const line of text.split('\n').slice(0, -1)) {
    const [, event, first, second] = LINE.exec(line) ?? []
    const [number, at] = [Number(first), Number(second)]
    const job = jobs.get(number)
    if (event === undefined) throw new Error(`not a line of a journal: ${line}`)
    if (event === 'held') holds.push({ from: number, to: at })
    else if (event === 'add')
      jobs.set(number, { number, addAt: at, addedAt: null, runs: [], reports: [], isStored: false })
    else if (job === undefined) throw new Error(`nobody has added this job: ${line}`)
    else if (event === 'added') job.addedAt = at
    else if (event === 'ran') job.runs.push(at)
    else if (event === 'report') job.reports.push(at)
    else job.isStored = true
  }
  return { jobs: [...jobs.values()], holds }
}

export function readJournal(path: string): Journal {
  return parseJournal(readFileSync(path, 'utf8'))
}
