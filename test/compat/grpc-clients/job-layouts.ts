// Lets a case of the contract run on a plain queue and on one with partitions, and look at the streams of either.

import { entryIn, splitEntry } from '../../../src/base/partitions.ts'

const PARTITIONS = 3

/** These expect the jobs of a queue in the order of their arrival, which holds only within one partition. */
const IN_ONE_PARTITION = [
  'does the jobs of every client, with their data and traces',
  'an unreadable or rejected job is a dead letter at once',
  'SIGTERM lets a job of 10 s end, and takes no other',
  'addMany keeps the order, and tells duplicates',
  'a dead job is listed, retried and removed',
  'a time limit fails a job, whose handler keeps its place',
  'a worker on several queues takes earlier ones first',
  'a time limit counts from the start of the handler, also if that blocks',
]

/** These make their own partitions, or need a rate, a name with a tag, or a queue that is one key. */
const ONLY_PLAIN = [
  'errors that share a code have their own reasons',
  'a running worker and producer follow when their queue gets partitions',
  'jobs still run after the list of the partitions is deleted',
  'a worker inherits the options of a running one, until it clears them',
  'deleting a queue spares one whose name ends with :dead',
  'a copy of a queue keeps its settings and its history',
]

/** The same cases, each on a queue that has partitions before the program, which knows only its name, first uses it. */
export function onPartitions(cases) {
  const rows = Object.entries(cases).filter(([title]) => !ONLY_PLAIN.includes(title))
  return Object.fromEntries(
    rows.map(([title, run]) => [
      `with partitions, ${title}`,
      async plain => {
        const scene = { ...plain, partitions: IN_ONE_PARTITION.includes(title) ? 1 : PARTITIONS }
        await run({ ...scene, queue: await queueLike(scene, 'p') })
      },
    ]),
  )
}

/** @returns the name of another queue, with as many partitions as that of the scene */
export async function queueLike({ admin, queue, partitions }, suffix) {
  const name = `${queue}-${suffix}`
  if (partitions) await admin.queue(name, { partitions }).configure({})
  return name
}

export async function streamsOf(admin, queue) {
  const isPartitioned = (await admin.command('TYPE', queue)) === 'list'
  return isPartitioned ? await admin.command('LRANGE', queue, 0, -1) : [queue]
}

/** @returns the key and the ID of the entry that `add` has returned */
export async function placeOf(admin, queue, added) {
  const { index, entry } = splitEntry(added)
  return [(await streamsOf(admin, queue))[index ?? 0], entry]
}

export async function lengthOf(admin, queue) {
  const lengths = (await streamsOf(admin, queue)).map(key => admin.streams.length(key))
  return (await Promise.all(lengths)).reduce((sum, length) => sum + length)
}

/** The entries of all partitions, with IDs as `add` returns them. */
export async function entriesOf(admin, queue) {
  const ranges = (await streamsOf(admin, queue)).map(async (key, index) =>
    (await admin.streams.range(key)).map(entry => ({
      id: key === queue ? entry.id : entryIn(index, entry.id),
      get: name => entry.get(name),
    })),
  )
  return (await Promise.all(ranges)).flat()
}
