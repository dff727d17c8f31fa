// Finds consumer groups and consumers, with Redis' errors for missing ones.

import type { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../command.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { array, type ErrorReply, fail, type Reply } from '../../replies/reply.ts'
import { CONSUMER_BYTES, indexBytes, PENDING_BYTES } from '../delivery/growth.ts'
import type { Consumer, Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'

/** A name (latin1) as it appears in errors: UTF-8 on one line. */
export function shown(name: string): string {
  return Buffer.from(name, 'latin1')
    .toString('utf8')
    .replace(/[\r\n]/g, ' ')
}

export type FoundGroup = { readonly stream: Stream; readonly group: Group }

/** Finds a group. The errors are those of XPENDING, XCLAIM, XAUTOCLAIM and XNACK. */
export function findGroup(state: Keyspace, key: string, name: string): FoundGroup | ErrorReply {
  const stream = state.stream(key)
  state.noteReadInWrite(key)
  if (isError(stream)) return stream
  const group = stream?.groups.get(name)
  if (stream === null || group === undefined)
    return fail(`NOGROUP No such key '${shown(key)}' or consumer group '${shown(name)}'`)
  return { stream, group }
}

export const keyRequired = fail(
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.',
)

/** The stream and group that words 2 and 3 of XGROUP name. */
export function locatedGroup(state: Keyspace, argv: Argv): FoundGroup | ErrorReply {
  const key = argv.latin1(2)
  const stream = state.stream(key)
  if (stream === null || isError(stream)) return stream ?? keyRequired
  const group = stream.groups.get(argv.latin1(3))
  return group === undefined ? noSuchGroup(key, argv.latin1(3)) : { stream, group }
}

/** The memory that `callingConsumer` takes. */
export function consumerBytes(group: Group, name: string): number {
  return group.consumer(name) === null ? CONSUMER_BYTES + name.length : 0
}

/** The most memory that FORCE takes to make `ids` pending. */
export function forcedBytes({ stream, group }: FoundGroup, ids: readonly StreamId[]): number {
  const { pending } = group
  let count = 0
  for (const id of ids) if (!pending.seek(id) && stream.has(id)) count += 1
  return count * PENDING_BYTES + indexBytes(pending.size, pending.size + count)
}

/** To be called after a command that may have built the index of `group`. */
export function spareIndex({ shared }: Keyspace, group: Group): void {
  if (shared.growth.tally.spareBytes <= 0) group.dropIndex()
}

/** The consumer that sent the command. It is created if necessary. */
export function callingConsumer(
  state: Keyspace,
  key: string,
  group: Group,
  name: string,
  now: Ms,
): Consumer {
  const known = group.consumerCount
  const consumer = group.seen(name, now)
  if (group.consumerCount > known) state.notify(EVENT.STREAM, 'xgroup-createconsumer', key)
  return consumer
}

/** The error of commands that found the key, but not the group. */
export function noSuchGroup(key: string, name: string): ErrorReply {
  return fail(`NOGROUP No such consumer group '${shown(name)}' for key name '${shown(key)}'`)
}

/** A name (latin1) as a bulk string. */
export function nameReply(name: string): Reply {
  return { kind: 'bulk', bytes: Buffer.from(name, 'latin1') }
}

/** The frame that Redis puts around the HELP of a container. */
export function helpReply(name: string, lines: readonly string[]): Reply {
  const all = [
    `${name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`,
    ...lines,
    'HELP',
    '    Print this help.',
  ]
  return array(all.map(text => ({ kind: 'simple', text })))
}

/** The error for a subcommand with arguments that it does not know. */
export function badSubcommand(name: string, typed: string): ErrorReply {
  return fail(
    `ERR unknown subcommand or wrong number of arguments for '${shown(typed)}'. Try ${name} HELP.`,
  )
}

export function lacksGroup(group: string): ErrorReply {
  return fail(`NOGROUP the queue has no group '${shown(group)}'`)
}
