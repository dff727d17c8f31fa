// Deletes the queue just after a backup, lets producers go on, and restores it.

import { isUnfinished } from '../../queue-census.ts'
import { Backup } from '../journals/backup.ts'
import { type Book, QUEUE } from './book.ts'
import type { Desk } from './desk.ts'
import { add } from './job-calls.ts'
import type { Job } from './jobs.ts'
import { audit, configureAgain, halt } from './queue-calls.ts'

export async function restore(desk: Desk): Promise<void> {
  const { book, dice, stage } = desk
  const resume = halt(desk)
  desk.avoidDeadlines()
  const backup = new Backup(stage)
  const earlier = new Map(book.namesakes)
  const lost = book.openJobs
  book.touchAll('restore')
  desk.call('delete', {}, { isTotal: true })
  book.namesakes.clear()
  configureAgain(desk)
  for (let left = dice.prng.between(0, 3); left > 0; left -= 1) desk.alone(() => add(desk))
  const added = book.openJobs
  const fresh = new Map(book.namesakes)
  book.licence = { isTotal: true }
  await backup.leaveOutNamesakes()
  backup.restore([QUEUE])
  desk.rest()
  book.licence = {}
  for (const [name, jobs] of earlier)
    book.namesakes.set(name, [...jobs, ...(fresh.get(name) ?? [])])
  for (const job of added) expectOnce(book, job)
  for (const job of lost) if (!fresh.has(job.name)) expectOnce(book, job)
  for (const [name, jobs] of fresh) judgeContest(book, earlier.get(name) ?? [], jobs)
  resume()
  audit(desk)
}

function expectOnce(book: Book, job: Job): void {
  const { length } = book.rowsOf(job).filter(row => row.state !== 'kept')
  if (length === 0 || (length > 1 && !job.mayRepeat))
    book.fail('nothing-vanishes', `the restore has left ${length} copies of ${job}`)
}

/** One id had the jobs `earlier` before the loss, and has got the jobs `fresh` since. */
function judgeContest(book: Book, earlier: readonly Job[], fresh: readonly Job[]): void {
  const [lost, added] = [earlier.at(-1), fresh.at(-1) as Job]
  if (lost === undefined) return
  book.count('ids added again before a restore')
  // The restore finds new ids in the table, and takes their period for that of the lost job.
  const isKnown = !added.isString && [lost, added].every(job => !job.options.rememberMs)
  const isRepeat = isKnown && !lost.hasLostId && !lost.mayRepeat
  if (isRepeat && book.rowsOf(lost).some(isUnfinished))
    book.fail('id-names-jobs', `after the restore, ${lost} and ${added} have one id`)
  for (const job of earlier) {
    job.hasLostId = true
    job.hasLostEntry = true
    job.isRemoved ||= book.rowsOf(job).every(row => row.state === 'kept')
  }
  // Where both are left, nothing says which job the id stands for.
  if (earlier.some(job => job.isString || book.isUnfinished(job)))
    for (const job of [...earlier, ...fresh]) job.mayRepeat = true
}
