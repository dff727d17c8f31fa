// COMMAND: describes all commands, so that clients find keys and flags.

import { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { type CommandInfo, categoriesOf, type KeySpec } from '../../machine/command.ts'
import { Glob, patternTooLong } from '../../machine/glob.ts'
import { keysOf } from '../../machine/keys-of.ts'
import {
  array,
  bulk,
  fail,
  integer,
  NULL,
  type Reply,
  syntaxError,
  text,
} from '../../machine/replies/reply.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { RunCommand } from '../node-command.ts'
import { record } from '../record.ts'
import { container } from './define.ts'

type CommandTableContext = Pick<BrokerContext, 'commands'>

const invalidCommand = fail('ERR Invalid command specified')
const noKeys = fail('ERR The command has no key arguments')
const invalidCount = fail('ERR Invalid number of arguments specified for command')
const invalidArguments = fail('ERR Invalid arguments specified for command')

function simple(value: string): Reply {
  return { kind: 'simple', text: value }
}

function set(items: readonly Reply[]): Reply {
  return { kind: 'set', items }
}

function map(items: readonly Reply[]): Reply {
  return { kind: 'map', items }
}

/** First key, last key and step, for clients that do not know key specs. */
function legacyKeys(command: CommandInfo): readonly [number, number, number] {
  let keys: readonly [number, number, number] = [0, 0, 0]
  for (const { begin, find } of command.keys) {
    if (!('index' in begin) || typeof find === 'string' || find.limit > 1) continue
    const last = find.last >= 0 ? begin.index + find.last : find.last
    // Adjacent ranges are joined.
    if (keys[0] === 0) keys = [begin.index, last, find.step]
    else if (begin.index === keys[1] + 1) keys = [keys[0], last, 1]
  }
  return keys
}

/** Redis writes RO, RW, OW and RM in capitals, and other key flags in lower case. */
function keyFlags(flags: readonly string[]): Reply {
  return set(flags.map(flag => simple(flag.length === 2 ? flag : flag.toLowerCase())))
}

function keySpec({ flags, begin, find }: KeySpec): Reply {
  const search =
    'index' in begin
      ? { type: 'index', spec: record({ index: begin.index }) }
      : { type: 'keyword', spec: record({ keyword: begin.keyword, startfrom: begin.startFrom }) }
  const keys =
    typeof find === 'string'
      ? {
          type: 'keynum',
          spec: record({ keynumidx: 0, firstkey: 1, keystep: find === 'counted' ? 1 : 2 }),
        }
      : {
          type: 'range',
          spec: record({ lastkey: find.last, keystep: find.step, limit: find.limit }),
        }
  return record({ flags: keyFlags(flags), begin_search: record(search), find_keys: record(keys) })
}

/** The ten items of COMMAND INFO. */
function infoOf(command: CommandInfo): Reply {
  const [first, last, step] = legacyKeys(command)
  return array([
    text(command.name),
    integer(command.arity),
    set(command.flags.map(simple)),
    integer(first),
    integer(last),
    integer(step),
    set(categoriesOf(command).map(category => simple(`@${category}`))),
    set((command.tips ?? []).map(text)),
    set(command.keys.map(keySpec)),
    set([...(command.subcommands?.values() ?? [])].map(infoOf)),
  ])
}

function all(context: CommandTableContext): readonly CommandInfo[] {
  return [...context.commands.specs.values()]
}

const info: RunCommand<CommandTableContext> = (context, _session, argv) => {
  if (argv.count === 2) return array(all(context).map(infoOf))
  const replies: Reply[] = []
  for (let i = 2; i < argv.count; i += 1) {
    const command = context.commands.named(argv.latin1(i))
    replies.push(command === null ? NULL : infoOf(command))
  }
  return array(replies)
}

function docsOf({ summary, since, group, complexity, subcommands }: CommandInfo): Reply {
  const own = { summary, since, group, complexity }
  if (subcommands === undefined) return record(own)
  const items = [...subcommands.values()].flatMap(sub => [text(sub.name), docsOf(sub)])
  return record({ ...own, subcommands: map(items) })
}

const docs: RunCommand<CommandTableContext> = (context, _session, argv) => {
  const chosen = argv.count === 2 ? [...all(context)] : []
  for (let i = 2; i < argv.count; i += 1) {
    const command = context.commands.named(argv.latin1(i))
    if (command !== null) chosen.push(command)
  }
  return map(chosen.flatMap(command => [text(command.name), docsOf(command)]))
}

const list: RunCommand<CommandTableContext> = (context, _session, argv) => {
  const names = all(context).flatMap(command => [command, ...(command.subcommands?.values() ?? [])])
  if (argv.count === 2) return array(names.map(command => text(command.name)))
  if (argv.count !== 5 || !argv.is(2, 'FILTERBY')) return syntaxError
  const value = argv.latin1(4)
  if (argv.is(3, 'MODULE')) return array([])
  if (argv.is(3, 'ACLCAT'))
    return array(
      names
        .filter(command => categoriesOf(command).includes(value.toLowerCase()))
        .map(command => text(command.name)),
    )
  if (argv.is(3, 'PATTERN')) {
    if (value.length > limits.patternBytesMax) return patternTooLong
    const glob = new Glob(value, true)
    return array(
      names.filter(command => glob.matches(command.name)).map(command => text(command.name)),
    )
  }
  return syntaxError
}

type Asked = { readonly command: CommandInfo; readonly argv: Argv }

/** The command that GETKEYS asks about. It begins at the third argument. */
function asked(context: CommandTableContext, argv: Argv): Asked | Reply {
  const args: Uint8Array[] = []
  for (let i = 2; i < argv.count; i += 1) args.push(argv.bytes(i))
  const inner = Argv.from(args)
  let command = context.commands.named(inner.latin1(0))
  if (command?.subcommands !== undefined && inner.count > 1)
    command = context.commands.named(`${inner.latin1(0)}|${inner.latin1(1)}`)
  if (command === null) return invalidCommand
  // Sharded channels have a slot but are not keys.
  const keys = command.keys.filter(({ flags }) => !flags.includes('NOT_KEY'))
  if (keys.length === 0) return noKeys
  if (command.arity > 0 ? inner.count !== command.arity : inner.count < -command.arity)
    return invalidCount
  return { command, argv: inner }
}

/** The arguments are another command, which may be AUTH. */
const ofInner = () => (word: number) => word > 2

/** The reply if no key was found. A script may have none. */
function withoutKeys({ command }: Asked): Reply {
  return command.flags.includes('no_mandatory_keys') ? array([]) : invalidArguments
}

const getKeys: RunCommand<CommandTableContext> = (context, _session, argv) => {
  const found = asked(context, argv)
  if ('kind' in found) return found
  const args = keysOf(found.command, found.argv)
  if (args.length === 0) return withoutKeys(found)
  return array(args.map(word => bulk(Buffer.from(found.argv.bytes(word)))))
}

/** The flags of the keys for these arguments: SET reads its key only with GET. */
function flagsFor(spec: KeySpec, argv: Argv): readonly string[] {
  if (!spec.flags.includes('VARIABLE_FLAGS')) return spec.flags
  for (let i = 3; i < argv.count; i += 1) if (argv.is(i, 'GET')) return ['RW', 'ACCESS', 'UPDATE']
  return ['OW', 'UPDATE']
}

const getKeysAndFlags: RunCommand<CommandTableContext> = (context, _session, argv) => {
  const found = asked(context, argv)
  if ('kind' in found) return found
  const items: Reply[] = []
  for (const spec of found.command.keys) {
    const args = keysOf({ ...found.command, keys: [spec], moreKeys: () => [] }, found.argv)
    if (args.length === 0) return withoutKeys(found)
    const flags = keyFlags(flagsFor(spec, found.argv))
    for (const word of args) items.push(array([bulk(Buffer.from(found.argv.bytes(word))), flags]))
  }
  // SORT replaces the key of STORE without reading it.
  const more = keyFlags([found.command.name === 'sort' ? 'OW' : 'RW', 'UPDATE'])
  for (const word of found.command.moreKeys?.(found.argv) ?? [])
    items.push(array([bulk(Buffer.from(found.argv.bytes(word))), more]))
  return items.length === 0 ? invalidArguments : array(items)
}

export const COMMAND_COMMAND = {
  ...container<CommandTableContext>('command', {
    count: context => integer(context.commands.specs.size),
    info: { argsMax: limits.costlyWordsMax, run: info },
    docs: { argsMax: limits.costlyWordsMax, run: docs },
    list,
    getkeys: { hides: ofInner, run: getKeys },
    getkeysandflags: { hides: ofInner, run: getKeysAndFlags },
  }),
  run: (context: CommandTableContext) => array(all(context).map(infoOf)),
}
