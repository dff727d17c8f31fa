// LPUSH, RPUSH, LPUSHX, RPUSHX: add elements at one end of a list.
//
// A hot path: elements are copied from the entry's bytes into the list's block, and the only new object
// is the reply.

import type { Argv } from '../../../base/argv.ts'
import { LIST_QUEUE } from '../../blocking-queues.ts'
import type { ApplyContext, CommandSpec, Feed } from '../../command.ts'
import { asIs, command } from '../../commands/facts.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { integer, type Reply, ZERO } from '../../replies/reply.ts'
import { List } from '../list.ts'

function push(
  state: Keyspace,
  argv: Argv,
  atHead: boolean,
  makeList: boolean,
  at: ApplyContext,
): Reply {
  const key = argv.key(1)
  let list = state.list(key)
  if (!(list instanceof List)) {
    if (list !== null) return list
    if (!makeList) return ZERO
    list = new List()
    state.put(key, list)
  }
  const { buffer, count } = argv
  for (let i = 2; i < count; i += 1) list.push(atHead, buffer, argv.from(i), argv.to(i))
  state.queues?.wrote(key, list, count - 2, at)
  state.touch(key)
  state.notify(EVENT.LIST, atHead ? 'lpush' : 'rpush', key)
  return integer(list.length)
}

function pushFeeds(argv: Argv): readonly Feed[] {
  return [{ key: argv.latin1(1), count: argv.count - 2, queue: LIST_QUEUE }]
}

function pushCommand(name: string, atHead: boolean, makeList: boolean): CommandSpec<Argv> {
  return command(name, {
    parse: asIs,
    apply: (state, argv, at) => push(state, argv, atHead, makeList, at),
    feeds: pushFeeds,
  })
}

export const listPushCommands: readonly CommandSpec[] = [
  pushCommand('lpush', true, true),
  pushCommand('lpushx', true, false),
  pushCommand('rpush', false, true),
  pushCommand('rpushx', false, false),
]
