// ACL: shows and changes the users of the cluster, and what was refused to them.

import { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { CATEGORIES, isError } from '../../machine/command.ts'
import { parseInteger } from '../../machine/integers.ts'
import {
  array,
  fail,
  integer,
  NULL,
  notInteger,
  OK,
  type Reply,
  syntaxError,
  text,
} from '../../machine/replies/reply.ts'
import { badSubcommand, nameReply, shown } from '../../machine/stream/commands/group-lookup.ts'
import { aclDenial, dryRunText } from '../acl/denial.ts'
import { changedQuotas } from '../acl/quotas.ts'
import { changed } from '../acl/rules.ts'
import { newUser, User } from '../acl/user.ts'
import type { Edit } from '../acl/user-editor.ts'
import { describe, storedText, textOf } from '../acl/user-text.ts'
import { DEFAULT_USER } from '../acl/users.ts'
import type { BrokerContext } from '../broker-context.ts'
import { LATER, NO_POSITION, type RunCommand } from '../node-command.ts'
import { record } from '../record.ts'
import type { Session } from '../sessions/session.ts'
import { clientLine } from './client-line.ts'
import { container } from './define.ts'

const LOG_COUNT = 10
const PASSWORD_BITS = 256
const PASSWORD_BITS_MAX = 4096
/** Redis' rule for names, which are words in the rules: `isspace` of the C library, and NUL. */
const BLANK = /[\0\t-\r ]/

const noFile = fail(
  'ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration. Slotcast needs neither, and refuses CONFIG REWRITE: ACL SETUSER stores users durably on all nodes.',
)
const badName = fail("ERR Usernames can't contain spaces or null characters")
const nameTooLong = fail(`ERR the name of a user is longer than ${limits.userNameBytesMax} bytes`)
const defaultStays = fail("ERR The 'default' user cannot be removed")
const notQueued = fail(
  'ERR users cannot be changed inside a transaction: the change has to be committed before the reply',
)
const badBits = fail(
  `ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${PASSWORD_BITS_MAX}`,
)

const cat: RunCommand = (context, _session, argv) => {
  if (argv.count === 2) return array(CATEGORIES.map(text))
  if (argv.count > 3) return badSubcommand('ACL', argv.latin1(1))
  const names = context.aclCommands.namesIn(argv.latin1(2))
  return names === null
    ? fail(`ERR Unknown category '${shown(argv.latin1(2))}'`)
    : array(names.map(text))
}

const getUser: RunCommand = (context, _session, argv) => {
  const user = context.users.find(argv.latin1(2))
  return user === null ? NULL : describe(user)
}

/**
 * Changes users, and answers once the change holds here.
 *
 * @param name the command, for which the author needs the right until the change takes effect: `acl|setuser`
 * @param then makes the final reply, or LATER
 */
export function editUsers(
  context: BrokerContext,
  session: Session,
  position: number,
  name: string,
  edit: Edit,
  then: (reply: Reply) => Reply | typeof LATER = reply => reply,
): Reply | typeof LATER {
  if (position === NO_POSITION) return notQueued
  const { account } = session
  const command = context.aclCommands.called(name)
  const words = Argv.from(name.split('|'))
  const judged: Edit = () => {
    // Nobody would hear the reply.
    if (session.closed) return OK
    const client = clientLine(context, session)
    return context.rights.refuseAccount(account, command, words, client) ?? edit()
  }
  session.markWait(position, null)
  context.userEditor.edit(judged, edited => {
    if (session.closed) return
    const reply = then(edited)
    if (reply !== LATER) session.answer(position, reply)
  })
  return LATER
}

/** The change of one user by rules, as in ACL SETUSER. */
export function ruleEdit(context: BrokerContext, name: string, rules: readonly string[]): Edit {
  const { aclCommands: commands, users, ports } = context
  return () => {
    const user = users.find(name) ?? newUser(name)
    const next = changed(user, rules, { commands, sha256: ports.sha256 })
    return isError(next) ? next : { edits: [[name, storedText(next)]], reply: OK }
  }
}

const setUser: RunCommand = (context, session, argv, position) => {
  if (argv.length(2) > limits.userNameBytesMax) return nameTooLong
  const name = argv.latin1(2)
  if (BLANK.test(name)) return badName
  const rules: string[] = []
  for (let i = 3; i < argv.count; i += 1) rules.push(argv.latin1(i))
  return editUsers(context, session, position, 'acl|setuser', ruleEdit(context, name, rules))
}

/** ACL QUOTA, which Redis does not have. Without a value it shows the use of this node. */
const quota: RunCommand = (context, session, argv, position) => {
  const { users, throttle, ports } = context
  const name = argv.count > 2 ? argv.latin1(2) : null
  const unknown = fail(`ERR User '${shown(name ?? '')}' not found`)
  if (argv.count <= 3) {
    throttle.measure()
    const now = ports.clock.monotonic()
    const rows = users.usages.map(
      ({ user, usage }) => [user.name, usage.describe(user.quotas, now)] as const,
    )
    if (name !== null) return rows.find(([user]) => user === name)?.[1] ?? unknown
    return { kind: 'map', items: rows.flatMap(([user, usage]) => [nameReply(user), usage]) }
  }
  if (name === null || argv.count % 2 === 0) return syntaxError
  const words: string[] = []
  for (let i = 3; i < argv.count; i += 1) words.push(argv.latin1(i))
  return editUsers(context, session, position, 'acl|quota', () => {
    const user = users.find(name)
    if (user === null) return unknown
    const quotas = changedQuotas(user.quotas, words)
    if (isError(quotas)) return quotas
    return { edits: [[name, storedText(new User(name, { ...user, quotas }))]], reply: OK }
  })
}

const deleteUsers: RunCommand = (context, session, argv, position) => {
  const names = new Set<string>()
  for (let i = 2; i < argv.count; i += 1) names.add(argv.latin1(i))
  if (names.has(DEFAULT_USER)) return defaultStays
  return editUsers(context, session, position, 'acl|deluser', () => {
    const known = [...names].filter(name => context.users.find(name) !== null)
    const reply = integer(known.length)
    return known.length === 0 ? reply : { edits: known.map(name => [name, null]), reply }
  })
}

const generatePassword: RunCommand = (context, _session, argv) => {
  let bits = PASSWORD_BITS
  if (argv.count > 3) return badSubcommand('ACL', argv.latin1(1))
  if (argv.count === 3) {
    const asked = parseInteger(argv, 2)
    if (asked === null) return notInteger
    if (asked <= 0 || asked > PASSWORD_BITS_MAX) return badBits
    bits = Number(asked)
  }
  // Four bits are a digit. The last digit may stand for fewer.
  const digits = Math.ceil(bits / 4)
  const bytes = context.ports.random.bytes(Math.ceil(digits / 2))
  return text(Buffer.from(bytes).toString('hex').slice(0, digits))
}

const log: RunCommand = (context, _session, argv) => {
  if (argv.count > 3) return badSubcommand('ACL', argv.latin1(1))
  let count = LOG_COUNT
  if (argv.count === 3 && argv.is(2, 'RESET')) {
    context.aclLog.reset()
    return OK
  }
  if (argv.count === 3) {
    const asked = parseInteger(argv, 2)
    if (asked === null) return notInteger
    count = asked < 0 ? 0 : Number(asked)
  }
  const now = context.ports.clock.now()
  return array(
    context.aclLog.newest(count).map(entry =>
      record({
        count: entry.count,
        reason: entry.reason,
        context: entry.context,
        object: nameReply(entry.object),
        username: nameReply(entry.username),
        'age-seconds': ((now - entry.at) / 1000).toFixed(3),
        'client-info': nameReply(entry.client),
        'entry-id': entry.id,
        'timestamp-created': entry.createdAt,
        'timestamp-last-updated': entry.at,
      }),
    ),
  )
}

/** Whether a user might run a command. It does not run. */
const dryRun: RunCommand = (context, _session, argv) => {
  const user = context.users.find(argv.latin1(2))
  if (user === null) return fail(`ERR User '${shown(argv.latin1(2))}' not found`)
  const words: Uint8Array[] = []
  for (let i = 3; i < argv.count; i += 1) words.push(argv.bytes(i))
  const inner = Argv.from(words)
  const command = context.commands.find(inner)
  if (isError(command)) {
    const isKnown = context.commands.named(inner.latin1(0)) !== null
    return isKnown ? command : fail(`ERR Command '${shown(inner.latin1(0))}' not found`)
  }
  const denial = aclDenial(user, context.aclCommands.of(command), inner)
  return denial === null ? OK : nameReply(dryRunText(user, denial))
}

export const ACL_COMMAND = container('acl', {
  cat,
  deluser: deleteUsers,
  // The arguments are another command, which may be AUTH.
  dryrun: { hides: () => i => i > 3, run: dryRun },
  genpass: generatePassword,
  getuser: getUser,
  list: context =>
    array(context.users.all.map(user => nameReply(`user ${user.name} ${textOf(user)}`))),
  load: () => noFile,
  log,
  quota,
  save: () => noFile,
  setuser: { argsMax: limits.costlyWordsMax, hides: () => i => i >= 2, run: setUser },
  users: context => array(context.users.all.map(user => nameReply(user.name))),
  whoami: (_context, session) => nameReply(session.account.user?.name ?? DEFAULT_USER),
})
