// The table `redis`.

import type { Argv } from '../../../base/argv.ts'
import { CommandWriter } from '../command-writer.ts'
import { pushReply, wrap } from '../from-reply.ts'
import { COST } from '../limits.ts'
import type { LuaPort } from '../port.ts'
import type { CurrentRun, LuaRun } from '../run.ts'
import { type Stack, TYPE } from '../stack.ts'
import { lineAt } from '../to-reply.ts'

export const CONSTANTS = {
  LOG_DEBUG: 0,
  LOG_VERBOSE: 1,
  LOG_NOTICE: 2,
  LOG_WARNING: 3,
  REPL_NONE: 0,
  REPL_AOF: 1,
  REPL_SLAVE: 2,
  REPL_REPLICA: 2,
  REPL_ALL: 3,
  // Scripts can read the version, so it changes only with a level.
  REDIS_VERSION: '7.4.0',
  REDIS_VERSION_NUM: 0x07_04_00,
}
const LOG_LINE_CHARACTERS_MAX = 1024
const NO_COMMAND = 'Please specify at least one argument for this redis lib call'
const NO_WORDS = 'Lua redis lib command arguments must be strings or integers'
const NO_STRING = 'wrong number or type of arguments'

/** Pushes the table. */
export function pushRedis(lua: Stack, current: CurrentRun, port: LuaPort): void {
  const writer = new CommandWriter()
  /** @returns null after it has pushed an error */
  const takeCommand = (): Argv | null => {
    const count = lua.top
    const argv = count === 0 ? null : writer.take(lua, current().host.hasShortNumbers === true)
    if (argv === null) pushError(lua, count === 0 ? NO_COMMAND : NO_WORDS)
    return argv
  }
  /** Pushes the reply. @returns whether it is no error */
  const command = (): boolean => {
    const argv = takeCommand()
    if (argv === null) return false
    const { host, protocol } = current()
    const reply = host.call(argv, lua.vm)
    pushReply(lua, reply, protocol)
    return reply.kind !== 'error'
  }
  lua.pushTable()
  lua.setFunctions({
    call: () => (command() ? 1 : lua.raiseTop()),
    pcall: () => {
      command()
      return 1
    },
    acl_check_cmd: () => {
      const may = current().host.mayCall(takeCommand() ?? lua.raiseTop(), lua.vm)
      return result(lua, may ?? raise(lua, 'Invalid command passed to redis.acl_check_cmd()'))
    },
    log: () => log(lua, current()),
    setresp: () => setProtocol(lua, current()),
    sha1hex: () => sha1hex(lua, port),
    error_reply: errorReply,
    status_reply: statusReply,
    // The log holds the script, so there is nothing to choose. There is no debugger either.
    set_repl: checkReplication,
    replicate_commands: () => result(lua, true),
    breakpoint: () => result(lua, false),
    debug: () => 0,
  })
  lua.setConstants(CONSTANTS)
}

function result(lua: Stack, value: boolean): number {
  lua.pushBoolean(value)
  return 1
}

function pushError(lua: Stack, text: string, code = 'ERR'): number {
  lua.pushText(`${code} ${text}`)
  wrap(lua, 'err')
  return 1
}

function raise(lua: Stack, text: string): never {
  pushError(lua, text)
  return lua.raiseTop()
}

function errorReply(lua: Stack): number {
  if (lua.top !== 1 || lua.type(1) !== TYPE.string) return pushError(lua, NO_STRING)
  const text = lua.cText(1).replace(/^-/, '')
  lua.vm.charge(text.length * COST.byte)
  const space = text.indexOf(' ')
  let [from, to] = [space + 1, text.length]
  const endsLine = (at: number) => text[at] === '\r' || text[at] === '\n'
  while (from < to && endsLine(from)) from += 1
  while (from < to && endsLine(to - 1)) to -= 1
  return pushError(lua, text.slice(from, to), space < 0 ? 'ERR' : text.slice(0, space))
}

function statusReply(lua: Stack): number {
  if (lua.top !== 1 || lua.type(1) !== TYPE.string) return pushError(lua, NO_STRING)
  wrap(lua, 'ok')
  return 1
}

function sha1hex(lua: Stack, port: LuaPort): number {
  if (lua.top !== 1) raise(lua, 'wrong number of arguments')
  const from = lua.isText(1) ? lua.checkString(1) : 0
  const length = from === 0 ? 0 : lua.length(1)
  lua.vm.charge(2 * COST.number + length * COST.byte)
  lua.pushText(port.sha1(lua.vm.bytes.subarray(from, from + length)))
  return 1
}

function firstNumber(lua: Stack): number {
  return lua.c.lua_tonumber(lua.state, 1) | 0
}

function log(lua: Stack, { host }: LuaRun): number {
  const count = lua.top
  if (count < 2) raise(lua, 'redis.log() requires two arguments or more.')
  if (!lua.c.lua_isnumber(lua.state, 1)) raise(lua, 'First argument must be a number (log level).')
  const level = firstNumber(lua)
  if (level < CONSTANTS.LOG_DEBUG || level > CONSTANTS.LOG_WARNING)
    raise(lua, 'Invalid debug level.')
  lua.vm.charge(COST.logLine + count * COST.byte)
  const words: string[] = []
  for (let i = 2; i <= count; i += 1) if (lua.isText(i)) words.push(lineAt(lua, i))
  host.log(level, words.join(' ').slice(0, LOG_LINE_CHARACTERS_MAX))
  return 0
}

function setProtocol(lua: Stack, run: LuaRun): number {
  if (lua.top !== 1) raise(lua, 'redis.setresp() requires one argument.')
  const protocol = firstNumber(lua)
  run.protocol =
    protocol === 2 || protocol === 3 ? protocol : raise(lua, 'RESP version must be 2 or 3.')
  return 0
}

function checkReplication(lua: Stack): number {
  if (lua.top !== 1) raise(lua, 'redis.set_repl() requires two arguments.')
  if ((firstNumber(lua) & ~CONSTANTS.REPL_ALL) !== 0) {
    raise(lua, 'Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.')
  }
  return 0
}
