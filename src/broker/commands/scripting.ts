// SCRIPT, which concerns all shards that this node leads (scripts/texts.ts).

import { Argv } from '../../base/argv.ts'
import { SCRIPTING_LEVEL } from '../../base/level.ts'
import { isError } from '../../machine/command.ts'
import { TEXT_BYTES_MAX } from '../../machine/lua/limits.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  OK,
  ONE,
  type Reply,
  text,
  ZERO,
} from '../../machine/replies/reply.ts'
import {
  flushScripts,
  loadScript,
  noScript,
  scriptTooLong,
  tooManyScripts,
} from '../../machine/scripts/commands/scripts.ts'
import { notUpgraded } from '../../machine/stream/commands/delivery-options.ts'
import { afterProposed } from '../../replica/after-proposed.ts'
import type { BrokerContext } from '../broker-context.ts'
import { FanOutReply } from '../dispatch/fan-out-reply.ts'
import { LATER, NO_POSITION, type RunCommand } from '../node-command.ts'
import type { ShardsContext } from '../ports.ts'
import { overloaded } from '../refusals.ts'
import { shaAt, tooLongHere } from '../scripts/scripts.ts'
import type { Session } from '../sessions/session.ts'
import { type Behaviours, container } from './define.ts'

type ScriptingContext = ShardsContext & Pick<BrokerContext, 'scripts'>

const FLUSH = Argv.of(flushScripts.name)
const NOBODY = { closed: false, answer() {}, fail() {} }

/** SYNC and ASYNC make no difference. `verb` begins the error for another option, in Redis' words. */
export function wrongFlush(argv: Argv, verb: string): ErrorReply | null {
  const isKnown =
    argv.count === 2 || (argv.count === 3 && (argv.is(2, 'SYNC') || argv.is(2, 'ASYNC')))
  return isKnown ? null : fail(`ERR ${verb} SYNC|ASYNC option`)
}

function hasScripts({ ports }: ScriptingContext): boolean {
  return ports.directory.map().level >= SCRIPTING_LEVEL
}

/**
 * Proposes `command` to all shards that this node leads.
 *
 * @returns `reply` once all have applied it. In a transaction it cannot wait for that
 */
function toAll(
  context: ScriptingContext,
  session: Session,
  position: number,
  command: Argv,
  reply: Reply,
): Reply | typeof LATER {
  const shards = context.ledShards()
  if (shards.length === 0) return reply
  const waits = position !== NO_POSITION
  if (waits) session.markWait(position, null)
  const all = new FanOutReply(
    session,
    position,
    shards.length,
    replies => replies.find(isError) ?? reply,
  )
  const requester = waits ? all : NOBODY
  // In a cluster a shard whose leader has changed is none of this node's any more.
  const lenient = { closed: false, answer: all.answer.bind(all), fail: () => all.answer(0, reply) }
  const isLenient = waits && context.ports.options.mode === 'cluster'
  for (const shard of shards) {
    if (command === FLUSH) context.scripts.texts.cacheGuardOf(shard).invalidate()
    const refusal = shard.replica.requests.propose(
      isLenient ? lenient : requester,
      0,
      command,
      null,
      false,
    )
    if (refusal !== null) requester.answer(0, overloaded)
  }
  return waits ? LATER : reply
}

const load: RunCommand<ScriptingContext> = (context, session, argv, position) => {
  const { scripts } = context
  if (!hasScripts(context)) return notUpgraded
  if (argv.length(2) > TEXT_BYTES_MAX) return scriptTooLong
  if (position === NO_POSITION && scripts.timeBudget.isExceeded) return tooLongHere
  const script = scripts.scriptAt(argv, 2)
  const wrong = scripts.compile(script)
  if (wrong !== null) return wrong
  if (scripts.texts.isCaching && !scripts.texts.cache.load(script)) return tooManyScripts
  const command = Argv.of(loadScript.name, script.sha, script.text)
  return toAll(context, session, position, command, text(script.sha))
}

const flush: RunCommand<ScriptingContext> = (context, session, argv, position) => {
  const wrong = wrongFlush(argv, 'SCRIPT FLUSH only support')
  if (wrong !== null || !hasScripts(context)) return wrong ?? OK
  context.scripts.texts.cache.clear()
  return toAll(context, session, position, FLUSH, OK)
}

/** Answers once the shards that this node leads have applied all earlier entries: a new leader may be behind. */
function whenApplied(
  context: ScriptingContext,
  session: Session,
  position: number,
  reply: () => Reply,
): Reply | typeof LATER {
  const shards = context.ledShards()
  if (shards.length === 0 || position === NO_POSITION) return reply()
  session.markWait(position, null)
  const all = new FanOutReply(session, position, shards.length, reply)
  for (const { replica } of shards) afterProposed(replica.requests, () => all.answer(0, OK))
  return LATER
}

const exists: RunCommand<ScriptingContext> = (context, session, argv, position) => {
  const shas = Array.from({ length: argv.count - 2 }, (_, i) => shaAt(argv, i + 2))
  return whenApplied(context, session, position, () => {
    const { tables } = context.scripts.texts
    return array(shas.map(sha => (tables.some(table => table.find(sha) !== null) ? ONE : ZERO)))
  })
}

const show: RunCommand<ScriptingContext> = (context, session, argv, position) => {
  const sha = shaAt(argv, 2)
  return whenApplied(context, session, position, () => {
    const script = context.scripts.texts.find(sha)
    return script === null ? noScript : bulk(script.text)
  })
}

export const SCRIPTING_COMMANDS: Behaviours<ScriptingContext> = {
  script: container<ScriptingContext>('script', {
    exists: { barrier: true, atLeader: 'read', run: exists },
    flush: { barrier: true, atLeader: 'write', run: flush },
    kill: ({ scripts }) => scripts.kill(),
    load: { barrier: true, atLeader: 'read', run: load },
    show: { barrier: true, atLeader: 'read', run: show },
  }),
}
