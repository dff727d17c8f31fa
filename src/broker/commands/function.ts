// FUNCTION, which reads and changes the libraries of the whole cluster at any node (functions/library-editor.ts).

import type { Argv } from '../../base/argv.ts'
import { isError } from '../../machine/command.ts'
import { readGlob } from '../../machine/glob.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  integer,
  mapOf,
  NULL,
  OK,
  type Reply,
  text,
} from '../../machine/replies/reply.ts'
import { notUpgraded } from '../../machine/stream/commands/delivery-options.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import type { FunctionRow, LibraryRow, LibraryTable } from '../../topology/library-table.ts'
import type { BrokerContext } from '../broker-context.ts'
import { codesOf, dumpOf } from '../functions/library-dump.ts'
import type { Edit } from '../functions/library-editor.ts'
import { LATER, NO_POSITION, type NodeCommand, type RunCommand } from '../node-command.ts'
import { container } from './define.ts'
import { wrongFlush } from './scripting.ts'

type FunctionContext = Pick<BrokerContext, 'ports' | 'scripts'>

/** What a subcommand makes of its words. @param isRepeated see `load` */
type Parse = (
  argv: Argv,
  isRepeated: boolean,
) => { readonly codes?: readonly Buffer[]; readonly edit: Edit } | ErrorReply

const ENGINE = 'LUA'
const PATTERN_BYTES_MAX = 1024
const POLICIES = ['APPEND', 'REPLACE', 'FLUSH'] as const
const notInTransaction = fail('ERR libraries cannot be changed inside a transaction')

function subcommand(parse: Parse): Partial<NodeCommand<FunctionContext>> {
  const run: RunCommand<FunctionContext> = ({ ports, scripts }, session, argv, position) => {
    const parsed = parse(argv, ports.options.mode === 'cluster')
    if (isError(parsed)) return parsed
    const { codes = [], edit } = parsed
    const { isEnabled, store } = scripts.functions
    if (!isEnabled && codes.length > 0) return notUpgraded
    if (!isEnabled || position === NO_POSITION) {
      const result = codes.length > 0 ? notInTransaction : edit(store.table(), [])
      return 'kind' in result ? result : notInTransaction
    }
    const done = (reply: Reply): void => {
      if (!session.closed) session.answer(position, reply)
    }
    const refusal = scripts.editor.add({ codes, edit, done, fault: error => session.fault(error) })
    if (refusal !== null) return refusal
    session.markWait(position, null)
    return LATER
  }
  return { barrier: true, run }
}

function wrongCount(name: string): ErrorReply {
  return fail(
    `ERR unknown subcommand or wrong number of arguments for '${name}'. Try FUNCTION HELP.`,
  )
}

function shownAt(argv: Argv, i: number): string {
  return shown(argv.bytes(i).toString('latin1', 0, PATTERN_BYTES_MAX))
}

function isStored(table: LibraryTable, { name, code }: LibraryRow): boolean {
  return table.rows.get(name)?.code === code
}

/** Clients of a cluster send a change to every leader, and expect each to succeed. So there it may be repeated. */
const load: Parse = (argv, isRepeated) => {
  const last = argv.count - 1
  for (let i = 2; i < last; i += 1)
    if (!argv.is(i, 'REPLACE')) return fail(`ERR Unknown option given: ${shownAt(argv, i)}`)
  const replaces = last > 2
  const edit: Edit = (table, added) => {
    const row = added[0] as LibraryRow
    const reply = text(row.name)
    if (isStored(table, row) && (replaces || isRepeated)) return reply
    if (table.rows.has(row.name) && !replaces)
      return fail(`ERR Library '${row.name}' already exists`)
    return { edits: { removed: [], added }, reply }
  }
  return { codes: [Buffer.from(argv.bytes(last))], edit }
}

const remove: Parse = (argv, isRepeated) => {
  const name = argv.bytes(2).toString('latin1', 0, PATTERN_BYTES_MAX)
  const missing = isRepeated ? OK : fail('ERR Library not found')
  return {
    edit: ({ rows }) =>
      rows.has(name) ? { edits: { removed: [name], added: [] }, reply: OK } : missing,
  }
}

const flush: Parse = argv => {
  const wrong =
    argv.count > 3 ? wrongCount(shownAt(argv, 1)) : wrongFlush(argv, 'FUNCTION FLUSH only supports')
  const edit: Edit = ({ rows }) =>
    rows.size === 0 ? OK : { edits: { removed: [...rows.keys()], added: [] }, reply: OK }
  return wrong ?? { edit }
}

const restore: Parse = (argv, isRepeated) => {
  if (argv.count > 4) return wrongCount(shownAt(argv, 1))
  const policy = argv.count === 3 ? 'APPEND' : POLICIES.find(word => argv.is(3, word))
  if (policy === undefined)
    return fail('ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.')
  const codes = codesOf(argv.bytes(2))
  if (isError(codes)) return codes
  const edit: Edit = (table, loaded) => {
    const names = new Set<string>()
    for (const row of loaded) {
      const isTaken = table.rows.has(row.name) && !(isRepeated && isStored(table, row))
      if (names.has(row.name) || (policy === 'APPEND' && isTaken))
        return fail(`ERR Library ${row.name} already exists`)
      names.add(row.name)
    }
    const removed = [...table.rows.keys()].filter(name => policy === 'FLUSH' && !names.has(name))
    const added = loaded.filter(row => !isStored(table, row))
    return removed.length + added.length === 0 ? OK : { edits: { removed, added }, reply: OK }
  }
  return { codes, edit }
}

function codeOf({ code }: LibraryRow): Buffer {
  return Buffer.from(code, 'base64')
}

function functionReply({ name, description, flags }: FunctionRow): Reply {
  return mapOf({
    name: text(name),
    description: description === null ? NULL : bulk(Buffer.from(description, 'latin1')),
    flags: { kind: 'set', items: flags.map(flag => ({ kind: 'simple', text: flag })) },
  })
}

function libraryReply(row: LibraryRow, withCode: boolean): Reply {
  return mapOf({
    library_name: text(row.name),
    engine: text(ENGINE),
    functions: array(row.functions.map(functionReply)),
    ...(withCode ? { library_code: bulk(codeOf(row)) } : {}),
  })
}

const list: Parse = argv => {
  let withCode = false
  let patternAt = 0
  for (let i = 2; i < argv.count; i += 1) {
    if (!withCode && argv.is(i, 'WITHCODE')) withCode = true
    else if (patternAt === 0 && argv.is(i, 'LIBRARYNAME')) {
      i += 1
      patternAt = i
    } else return fail(`ERR Unknown argument ${shownAt(argv, i)}`)
  }
  if (patternAt === argv.count) return fail('ERR library name argument was not given')
  if (patternAt > 0 && argv.length(patternAt) > PATTERN_BYTES_MAX)
    return fail(`ERR the pattern is longer than ${PATTERN_BYTES_MAX} bytes`)
  const glob = readGlob(patternAt === 0 ? '*' : argv.latin1(patternAt).toLowerCase())
  if (isError(glob)) return glob
  const edit: Edit = ({ rows }) => {
    const found = [...rows.values()].filter(({ name }) => glob.matches(name.toLowerCase()))
    return array(found.map(row => libraryReply(row, withCode)))
  }
  return { edit }
}

const stats: Edit = ({ rows }) => {
  const functions = [...rows.values()].reduce((sum, row) => sum + row.functions.length, 0)
  const counts = { libraries_count: integer(rows.size), functions_count: integer(functions) }
  return mapOf({ running_script: NULL, engines: mapOf({ [ENGINE]: mapOf(counts) }) })
}

const dump: Edit = ({ rows }) => bulk(dumpOf([...rows.values()].map(codeOf)))

export const FUNCTION_COMMAND = container<FunctionContext>('function', {
  delete: subcommand(remove),
  dump: subcommand(() => ({ edit: dump })),
  flush: subcommand(flush),
  kill: ({ scripts }) => scripts.kill(),
  list: subcommand(list),
  load: subcommand(load),
  restore: subcommand(restore),
  stats: subcommand(() => ({ edit: stats })),
})
