// Nodes of 0.4 refuse SLOTCAST QUEUES TYPE jobs, and are asked for their streams instead. This finds the queues of jobs
// in the merged page, and counts their jobs by commands that those nodes know.

import { Argv } from '../../base/argv.ts'
import { partitionKeysOf } from '../../base/partitions.ts'
import { slotOfKey } from '../../base/slot.ts'
import { NO_NODE, type NodeId } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { namedIn, numberIn } from '../jobs/replies.ts'
import { type Asker, sumOf } from './report.ts'
import { GROUPS, type Queue, type QueuePage } from './reports.ts'

/** Queues that are counted at a time. */
const LANES = 8

type Question = { readonly node: NodeId; readonly words: readonly string[] }

function askAll(
  { context, session, database }: Asker,
  questions: readonly Question[],
  done: (replies: readonly Reply[]) => void,
): void {
  const replies: Reply[] = []
  let left = questions.length
  for (const [i, { node, words }] of questions.entries()) {
    const argv = Argv.from(words.map(word => Buffer.from(word, 'latin1')))
    argv.database = database
    context.forwarder.execute(session, { node }, argv, reply => {
      replies[i] = reply
      left -= 1
      if (left === 0) done(replies)
    })
  }
}

/** The groups of the queue, and then the counts of each of its streams that has a leader. */
function questionsOf({ key, partitions }: Queue, { context }: Asker): Question[] {
  const { self, directory } = context.ports
  const counts = (partitions ? partitionKeysOf(key, partitions) : [key])
    .map(stream => ({
      node: directory.leaderOf(directory.map().ownerOf(slotOfKey(stream))),
      words: ['XJOB', 'DESCRIBE', stream],
    }))
    .filter(({ node }) => node !== NO_NODE && directory.isDown?.(node) !== true)
  return [{ node: self, words: ['SLOTCAST', 'GROUPS', key] }, ...counts]
}

/** @returns null if the stream is no queue of jobs, and the row as it is if it cannot be counted */
function counted(row: Queue, [report, ...replies]: readonly Reply[]): Queue | null {
  if (report === undefined || isError(report)) return row
  const { groups } = GROUPS.read(report)
  const own = groups.find(({ group }) => group === WORKERS)
  if (!row.partitions && own?.managed !== true) return null
  const figures = replies.filter(reply => !isError(reply)).map(namedIn)
  if (figures.length === 0 || figures.length < (row.partitions ?? 0) - (row.missingPartitions ?? 0))
    return row
  const sum = (name: string): number => sumOf(figures, each => numberIn(each.get(name)))
  const deadLetters = sumOf(groups, group => group.deadLetters)
  const jobs = {
    waiting: sum('waiting'),
    running: sum('running'),
    delayed: sum('delayed'),
    dead: sum('dead'),
    furtherDead: deadLetters - (own?.deadLetters ?? 0),
    rate: own?.deliveryRate ?? 0,
    workers: own?.consumers ?? 0,
    paused: sum('paused') > 0,
  }
  return { ...row, jobs, ...(deadLetters > 0 && { deadLetters }) }
}

export function completeJobQueues<P extends QueuePage>(
  page: P,
  asker: Asker,
  done: (page: P) => void,
): void {
  // The figures of a partitioned queue lack the partitions of the older nodes.
  const rows = page.queues.map(({ jobs, ...row }): Queue | null => {
    if (row.partitions !== undefined) return row
    return jobs ? { ...row, jobs } : row.groupCount > 0 ? row : null
  })
  const uncounted = [...rows.entries()].filter(([, row]) => row !== null && !row.jobs)
  let lanes = LANES
  const proceed = (): void => {
    const [index = 0, row] = uncounted.pop() ?? []
    if (row && !asker.session.closed) {
      askAll(asker, questionsOf(row, asker), replies => {
        rows[index] = counted(row, replies)
        proceed()
      })
      return
    }
    lanes -= 1
    if (lanes > 0) return
    const queues = rows.filter(each => each !== null)
    done({ ...page, queues, total: page.total - (rows.length - queues.length) })
  }
  for (let i = 0; i < LANES; i += 1) proceed()
}
