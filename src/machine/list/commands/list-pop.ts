// LPOP, RPOP, LMPOP, and their waiting forms BLPOP, BRPOP, BLMPOP: remove and return elements.
//
// With several keys, the first one that has a list is used. A key of another type before it is an error.
// A command that waits runs again only when one of its keys has a list; then the same rules apply.

import type { Argv } from '../../../base/argv.ts'
import { Wait } from '../../../base/wait.ts'
import { LIST_QUEUE } from '../../blocking-queues.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { command } from '../../commands/facts.ts'
import {
  countNotPositive,
  type FirstPopArgs,
  parseBlockingMultiPop,
  parseBlockingPop,
  parseMultiPop,
  waitsIn,
} from '../../commands/pop-options.ts'
import { pushesBack } from '../../commands/putting-back.ts'
import { parseCount } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  NULL,
  NULL_ARRAY,
  type Reply,
} from '../../replies/reply.ts'
import { List } from '../list.ts'
import { parseSide, takeOne, takeSome } from './list-ends.ts'

type PopArgs = {
  key: string
  /** -1: one element, returned without an array. */
  count: number
}

// Reused by each call, because `apply` follows at once.
const popArgs: PopArgs = { key: '', count: -1 }

function parsePop(name: string): (argv: Argv) => PopArgs | ErrorReply {
  const tooMany = fail(`ERR wrong number of arguments for '${name}' command`)
  return argv => {
    if (argv.count > 3) return tooMany
    popArgs.count = -1
    if (argv.count === 3) {
      const count = parseCount(argv, 2, 0, countNotPositive)
      if (typeof count !== 'number') return count
      popArgs.count = count
    }
    popArgs.key = argv.key(1)
    return popArgs
  }
}

function pop(state: Keyspace, { key, count }: PopArgs, atHead: boolean, at: ApplyContext): Reply {
  const list = state.list(key)
  if (!(list instanceof List)) return list ?? (count < 0 ? NULL : NULL_ARRAY)
  return count < 0
    ? takeOne(state, key, list, atHead, at)
    : takeSome(state, key, list, atHead, count, at)
}

function popCommand(name: string, atHead: boolean): CommandSpec<PopArgs> {
  return command(name, {
    parse: parsePop(name),
    apply: (state, args, at) => pop(state, args, atHead, at),
  })
}

/** Removes elements from the first list among the keys. */
function popFirst(state: Keyspace, args: FirstPopArgs, at: ApplyContext): Reply | Wait {
  const { keys, atHead, count, timeout } = args
  const mayRun = !at.again || keys.some(key => state.peek(key)?.type === 'list')
  if (mayRun) {
    for (const key of keys) {
      const list = state.list(key)
      if (list === null) continue
      if (!(list instanceof List)) return list
      const taken =
        count < 0
          ? takeOne(state, key, list, atHead, at)
          : takeSome(state, key, list, atHead, count, at)
      return isError(taken) ? taken : array([bulk(Buffer.from(key, 'latin1')), taken])
    }
  }
  return timeout === null || !at.blocks ? NULL_ARRAY : new Wait(keys, timeout, LIST_QUEUE)
}

function blockingPopCommand(name: string, atHead: boolean): CommandSpec<FirstPopArgs> {
  return command(name, {
    parse: argv => parseBlockingPop(argv, atHead),
    apply: popFirst,
    waits: waitsIn(LIST_QUEUE),
    putsBack: (_args, reply) => pushesBack(atHead, reply),
  })
}

export const listPopCommands: readonly CommandSpec[] = [
  popCommand('lpop', true),
  popCommand('rpop', false),
  command('lmpop', { parse: argv => parseMultiPop(argv, 1, parseSide), apply: popFirst }),
  blockingPopCommand('blpop', true),
  blockingPopCommand('brpop', false),
  command('blmpop', {
    parse: argv => parseBlockingMultiPop(argv, parseSide),
    apply: popFirst,
    waits: waitsIn(LIST_QUEUE),
    putsBack: (args, reply) => pushesBack(args.atHead, reply),
  }),
]
