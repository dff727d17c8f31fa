// `slotcast ctl context`: adds, chooses, shows and removes contexts. No node is asked.

import { resolve } from 'node:path'
import type { Command } from 'commander'
import { pathOfFlag } from '../../../config/command-line.ts'
import {
  CONTEXT_FIELDS,
  CONTEXT_NAME,
  type Context,
  contextNamed,
  contextsPath,
  PATH_FIELDS,
  readContexts,
  writeContexts,
} from '../contexts.ts'
import { columns } from '../output/columns.ts'
import { refuse, show } from '../output/output.ts'
import { safeText, shown } from '../output/untrusted.ts'
import { parseAddresses } from '../target.ts'

type Flags = { readonly json?: boolean; readonly context?: string }

export function addContextCommands(ctl: Command): void {
  const context = ctl
    .command('context')
    .description('names for clusters: add, use, list, show, remove')
  context
    .command('add <name>')
    .description('save --address, the flags for TLS, --user and --password-file under a name')
    .option('--force', 'replace a context of this name')
    .action((name: string, { force = false }) => add(ctl, name, force))
  context
    .command('use <context>')
    .description('use this context when nothing else names a cluster')
    .action((name: string) => use(ctl.opts(), name))
  context
    .command('list')
    .description('all contexts; * marks the current one')
    .option('--names', 'print only the names')
    .action(({ names = false }) => list(ctl.opts(), names))
  context
    .command('show [context]')
    .description('the fields of a context (default: the current one)')
    .action((name?: string) => showOne(ctl.opts(), name))
  context
    .command('remove <context>')
    .description('remove a context')
    .action((name: string) => remove(ctl.opts(), name))
}

function add(ctl: Command, name: string, force: boolean): void {
  if (!CONTEXT_NAME.test(name))
    refuse(
      `${shown(name)} is not a valid name for a context: use up to 64 letters, digits, "_", "." and "-"`,
    )
  // What the environment says may be meant for another cluster.
  const given = CONTEXT_FIELDS.filter(field => ctl.getOptionValueSource(field) === 'cli')
  if (!given.includes('address')) refuse('a context needs --address')
  const fields = Object.fromEntries(given.map(field => [field, ctl.getOptionValue(field)]))
  for (const field of PATH_FIELDS)
    if (field in fields) fields[field] = resolve(pathOfFlag(field, fields[field]))
  const context: Context = { ...fields, address: parseAddresses(fields['address']).join() }
  const { current, contexts } = readContexts()
  if (contexts.has(name) && !force) refuse(`the context ${name} exists: --force replaces it`)
  const chosen = contexts.size === 0 ? name : current
  writeContexts({ current: chosen, contexts: new Map(contexts).set(name, context) })
  show(ctl.opts(), { name, current: chosen === name, ...context }, () =>
    chosen === name
      ? `${name} is saved in ${contextsPath()}, and is the current context.${overriding()}`
      : `${name} is saved in ${contextsPath()}. \`slotcast ctl context use ${name}\` chooses it.`,
  )
}

function use(flags: Flags, name: string): void {
  const file = readContexts()
  contextNamed(file, name)
  writeContexts({ ...file, current: name })
  show(flags, { current: name }, () => `${name} is the current context.${overriding()}`)
}

/** A warning, if the environment keeps the current context from being used. */
function overriding(): string {
  const variable = ['SLOTCAST_ADDRESS', 'SLOTCAST_CONTEXT'].find(name => process.env[name])
  return variable === undefined ? '' : ` But ${variable} is set, and comes first.`
}

function list(flags: Flags, onlyNames: boolean): void {
  const { current, contexts } = readContexts()
  const all = [...contexts].map(([name, own]) => ({ name, current: name === current, ...own }))
  show(flags, all, () => {
    if (onlyNames) return [...contexts.keys()].join('\n')
    if (all.length === 0)
      return 'There are no contexts. `slotcast ctl context add NAME --address HOST:PORT` adds one.'
    const rows = all.map(({ name, current, address, user = '-', tls, cacert, cert }) => [
      `${current ? '*' : ' '} ${name}`,
      safeText(address),
      safeText(user),
      tls || cacert || cert ? 'yes' : 'no',
    ])
    return columns(['  NAME', 'ADDRESS', 'USER', 'TLS'], rows)
  })
}

function showOne(flags: Flags, given: string | undefined): void {
  const file = readContexts()
  const name = given ?? (flags.context || file.current) ?? refuse('there is no current context')
  const facts = { name, current: name === file.current, ...contextNamed(file, name) }
  show(flags, facts, () =>
    Object.entries({ ...facts, file: contextsPath() })
      .map(([field, value]) => `${field.padEnd(14)}${safeText(`${value}`)}`)
      .join('\n'),
  )
}

function remove(flags: Flags, name: string): void {
  const file = readContexts()
  contextNamed(file, name)
  writeContexts({
    current: file.current === name ? null : file.current,
    contexts: new Map([...file.contexts].filter(([other]) => other !== name)),
  })
  show(flags, { removed: name }, () => `${name} is removed.`)
}
