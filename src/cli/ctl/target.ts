// Which nodes `slotcast ctl` asks, and as whom: from flags, else from the environment, else from a context.
//
// A context is used as a whole or not at all. So its login never goes to an address that was given otherwise.

import { type Command, Option } from 'commander'
import { DATABASE_COUNT, databaseOfText } from '../../base/database.ts'
import { textOfFlag } from '../../config/command-line.ts'
import { parseAddress } from '../../config/values.ts'
import { tidied, trimmed } from '../../config/written.ts'
import { type Access, type AccessFlags, accessOf } from '../access-flags.ts'
import { CONTEXT_FIELDS, type Context, contextNamed, readContexts } from './contexts.ts'
import { refuse } from './output/output.ts'
import { shellWord } from './shell-words.ts'

export const DEFAULT_ADDRESS = '127.0.0.1:7101'

/** The flags that say which cluster is meant, and as whom. */
const REACHING: ReadonlySet<string> = new Set([...CONTEXT_FIELDS, 'context', 'database'])

const RANKS: Readonly<Record<string, number>> = { env: 1, cli: 2 }

type Given = AccessFlags & {
  readonly address: string
  readonly context?: string
  readonly database?: string
}

type Target = {
  /** host:port, at least one. */
  readonly addresses: readonly string[]
  readonly access: Access
  /** What `access` was made of. They have no password. */
  readonly accessFlags: AccessFlags
  /** What a user types before a command to reach the same cluster, such as `slotcast ctl --context prod`. */
  readonly invocation: string
}

export function addAddressFlags(command: Command): Command {
  return command
    .addOption(
      new Option('--address <host:port>', 'gRPC address of any node, or a comma-separated list')
        .default(DEFAULT_ADDRESS)
        .env('SLOTCAST_ADDRESS'),
    )
    .addOption(
      new Option('--context <name>', 'use the address and the login of this context').env(
        'SLOTCAST_CONTEXT',
      ),
    )
}

/** @throws OperationalError CONFIG for a wrong address, an unknown context, or a file that cannot be read */
export function targetOf(ctl: Command): Target {
  const given = ctl.opts<Given>()
  // An empty variable counts as unset.
  const rank = (flag: keyof Given): number =>
    tidied(`${given[flag]}`) === '' && ctl.getOptionValueSource(flag) === 'env'
      ? 0
      : (RANKS[ctl.getOptionValueSource(flag) ?? ''] ?? 0)
  const hasAddress = rank('address') > 0 && rank('address') >= rank('context')
  if (hasAddress && rank('context') === RANKS['cli'])
    process.stderr.write('slotcast: --address is given, so nothing of the context is used\n')
  const context = hasAddress ? null : chosenContext(tidied(given.context ?? '') || null)
  const isNamedByFlag = rank('context') === RANKS['cli']
  const flags: Given = {
    ...given,
    ...(context && inEffect(context, given, flag => rank(flag) < (isNamedByFlag ? 2 : 1))),
  }
  // The password of the environment is no value of a flag.
  const { SLOTCAST_PASSWORD = '', SLOTCAST_PASSWORD_FILE = '' } = process.env
  const isOverridden = !isNamedByFlag && trimmed(SLOTCAST_PASSWORD + SLOTCAST_PASSWORD_FILE) !== ''
  const passwordFile = isOverridden ? given.passwordFile : flags.passwordFile
  return {
    addresses: parseAddresses(hasAddress ? given.address : (context?.address ?? DEFAULT_ADDRESS)),
    access: { ...accessOf({ ...flags, passwordFile }), ...databaseOf(given) },
    accessFlags: { ...flags, passwordFile },
    invocation: invocationOf(ctl),
  }
}

function databaseOf(given: Given): Pick<Access, 'database'> {
  if (given.database === undefined) return {}
  const database = databaseOfText(tidied(given.database))
  if (database === null) refuse(`--database must be 0 to ${DATABASE_COUNT - 1}`)
  return { database }
}

function chosenContext(name: string | null): Context | null {
  const file = readContexts()
  const chosen = name ?? file.current
  return chosen === null ? null : contextNamed(file, chosen)
}

/** The fields of `context` that nothing overrides. */
function inEffect(
  context: Context,
  given: Given,
  isOpen: (flag: keyof Context) => boolean,
): Partial<Context> {
  // The password belongs to the context's user.
  const isOtherUser = !isOpen('user') && tidied(given.user ?? '') !== (context.user ?? 'default')
  const fields = CONTEXT_FIELDS.filter(
    field => field in context && isOpen(field) && !(field === 'passwordFile' && isOtherUser),
  )
  return Object.fromEntries(fields.map(field => [field, context[field]]))
}

/** How the user runs `command` on the same cluster. @param without a flag that means something else here */
export function invocationOf(ctl: Command, command = 'ctl', without?: string): string {
  const words = ctl.options.flatMap(option => {
    const name = option.attributeName()
    if (!REACHING.has(name) || name === without || ctl.getOptionValueSource(name) !== 'cli')
      return []
    return option.required ? [option.long, shellWord(ctl.getOptionValue(name))] : [option.long]
  })
  const runner = process.env['npm_command'] === 'exec' ? ['npx'] : []
  return [...runner, 'slotcast', command, ...words].join(' ')
}

/**
 * Reads `host:port,host:port`. The scheme and the path of a URL are dropped: if the port is not a gRPC port, its node
 * names the right one.
 *
 * @throws OperationalError CONFIG
 */
export function parseAddresses(written: string): readonly string[] {
  const text = textOfFlag('--address', written)
  // The error does not repeat the text, since it has a password.
  if (text.includes('@'))
    refuse('--address takes no login: give host:port of gRPC, with --user and SLOTCAST_PASSWORD')
  return text.split(',').map(item => {
    const address = tidied(item).replace(/^[a-z]+:\/\/([^/]*).*$/i, '$1')
    const parsed = parseAddress(address)
    if (parsed instanceof Error) refuse(`--address ${parsed.message}`)
    if (!URL.canParse(`http://${address}`) || /[/?#\\]/.test(address))
      refuse(`--address is not host:port: ${shellWord(address)}`)
    return address
  })
}
