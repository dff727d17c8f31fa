// Searches the partitions of a queue for a job. One with an `order` may be in any.

import { slotOf } from '../../base/slot.ts'
import { isError } from '../../machine/command.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { COMMANDS_MAX } from '../forwarding/bounds.ts'
import { type Done, type JobCommands, RETRY_MS } from './commands.ts'
import type { Layout } from './layout.ts'

/** Beyond so many reads of a node, each search has one in each shard. Acks need the same room for forwarding. */
const READS_MAX = COMMANDS_MAX / 16

/** @param home is asked first, and the others if it lacks the job or is slow */
export function search<T>(
  commands: JobCommands,
  { keys }: Layout,
  home: number,
  ask: (index: number, done: Done<T | null>) => void,
  done: Done<T | null>,
): void {
  const { ports } = commands
  let open = 0
  let isOver = false
  let isWide = false
  let error: ErrorReply | null = null
  /** @param rest partitions of one shard. After an error the others would take as long to fail */
  const askNext = (rest: number[]): void => {
    const index = rest.pop()
    if (index === undefined) return
    const release = countRead(commands)
    open += 1
    ask(index, outcome => {
      release()
      open -= 1
      if (isOver) return
      const isFound = outcome !== null && !isError(outcome)
      if (isError(outcome)) error = outcome
      if (outcome === null) askNext(rest)
      if (!isFound) widen()
      isOver = isFound || open === 0
      if (isOver) done(outcome ?? error)
    })
    if (ports.searching.count < READS_MAX) askNext(rest)
  }
  const widen = (): void => {
    if (isWide || isOver) return
    isWide = true
    const others = [...keys.keys()].filter(index => index !== home)
    const byShard = Map.groupBy(others, i => ports.ownerOf(slotOf(Buffer.from(keys[i] as string))))
    for (const rest of byShard.values()) askNext(rest)
  }
  askNext([home])
  commands.after(RETRY_MS, widen)
}

/** Until the result is called, or the call ends. */
function countRead(commands: JobCommands): () => void {
  const { searching } = commands.ports
  const release = (): void => {
    searching.count -= 1
  }
  searching.count += 1
  return commands.track(
    () => release,
    () => {},
  )
}
