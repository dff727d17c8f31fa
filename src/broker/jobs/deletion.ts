// Deletes a queue with all its keys. The list of partitions goes last, so that a deletion can be repeated.

import { type Done, type JobCommands, onSuccess } from './commands.ts'
import { inAll } from './fan-out.ts'
import { Layout } from './layout.ts'
import { bytesIn, itemsOf, numberIn, textIn } from './replies.ts'
import { deleteOwnEntries } from './shared-companions.ts'

/** A pass may miss keys that are added or moved meanwhile. Producers may refill a plain queue for ever. */
const PASSES_MAX = 3

/** @param done whether there was a key @param sparesQueue it stops if the stream `key` exists */
function sweep(commands: JobCommands, key: string, done: Done<boolean>, sparesQueue = false): void {
  const page = (cursor: string, pass: number, hadKeys: boolean): void =>
    commands.persist(
      ['XJOB', 'KEYS', key, cursor],
      onSuccess(done, reply => {
        const [next, found, shared] = itemsOf(reply)
        const keys = itemsOf(found).map(bytesIn)
        if (sparesQueue && keys[0]?.toString() === key) return done(false)
        const turnPage = (hadEntries: boolean): void => {
          const hasKeys = hadKeys || hadEntries || keys.length > 0
          if (textIn(next) !== '0') page(textIn(next), pass, hasKeys)
          else if (hasKeys && pass < PASSES_MAX) page('0', pass + 1, false)
          else done(pass > 1)
        }
        const goOn = (): void =>
          deleteOwnEntries(commands, key, itemsOf(shared).map(bytesIn), onSuccess(done, turnPage))
        if (keys.length === 0) goOn()
        else commands.persist(['UNLINK', ...keys], onSuccess(done, goOn))
      }),
    )
  page('0', 1, false)
}

export function deleteQueue(commands: JobCommands, layout: Layout, done: Done<boolean>): void {
  const { name } = layout
  const drop = (step: string, then: (partitions: number) => void): void =>
    commands.persist(
      ['XJOB', 'DROP', name, step],
      onSuccess(done, reply => then(numberIn(reply))),
    )
  // A queue that was once plain has left its ids, which would make the jobs of a new plain one duplicates. A user of
  // partitions need not have the right to those keys, so an error does not count.
  const sweepFormer = (): void =>
    commands.sharesQueues ? sweep(commands, name, () => done(true), true) : done(true)
  const sweepAll = (partitions: number): void =>
    inAll<boolean>(
      new Layout(name, partitions),
      (key, end) => sweep(commands, key, end),
      onSuccess(done, () => drop('END', sweepFormer)),
    )
  // A shard that is down, or a missing right, should not leave half a queue. No job has an empty id.
  const rehearse = (key: string, end: Done<unknown>): void =>
    commands.persist(
      ['XJOB', 'KEYS', key, String(Number.MAX_SAFE_INTEGER)],
      onSuccess(end, () => commands.persist(['UNLINK', `${key}:id:`], end)),
    )
  if (layout.partitions === 0) sweep(commands, name, done)
  else
    inAll(
      layout,
      rehearse,
      onSuccess(done, () => drop('BEGIN', count => (count === 0 ? done(false) : sweepAll(count)))),
    )
}
