// Random rules of ACL SETUSER, and random commands for ACL DRYRUN.
//
// DRYRUN runs nothing, so the arguments only have to be as many as the command takes.

import * as fc from 'fast-check'

type ArgvBuilder = readonly string[]

const NAMES = ['a', 'ab', 'a:1', 'b', 'b:2', 'x*', '*', '', '1', '2', 'get', 'é', '[b]']
const name = fc.constantFrom(...NAMES)
const pattern = fc.constantFrom(
  ...['a', 'a*', 'a:*', 'b', '*', '**', '*b*', 'a?', '[ab]*', '[^a]*', 'x\\*', '?', '1', '2', ''],
  ...['g*', 'a b', 'a[', '*:1'],
)
/** Redis tells `%RW~*` from `~*`, but shows it so: after it, it cannot read its own text again. */
const keys = fc
  .tuple(fc.constantFrom('~', '~', '%R~', '%W~', '%RW~', '%rw~', '%R', '%~', '%RR~'), pattern)
  .filter(([access, text]) => access === '~' || text !== '*')
  .map(parts => parts.join(''))
const channels = pattern.map(text => `&${text}`)
const passwords = fc
  .tuple(fc.constantFrom('>', '<'), fc.constantFrom('one', 'two', ''))
  .map(parts => parts.join(''))
const HASH = '2c70e12b7a0646f92279f427c7b38e7334d8e5389cff167a1dc30e73f826b683'
const flags = fc.constantFrom(
  ...['on', 'off', 'nopass', 'resetpass', 'reset', 'sanitize-payload', 'skip-sanitize-payload'],
  ...[
    'clearselectors',
    'ON',
    '',
    'none',
    `#${HASH}`,
    `!${HASH}`,
    '#2c70',
    `#${HASH.toUpperCase()}`,
  ],
)
const wholes = fc.constantFrom(
  ...['allkeys', 'resetkeys', 'allchannels', 'resetchannels', 'allcommands', 'nocommands'],
  ...['+@all', '-@all', '~*', '&*', '+@ALL', 'AllKeys'],
)

function onCommands(names: readonly string[], categories: readonly string[]): fc.Arbitrary<string> {
  const what = fc.oneof(
    fc.constantFrom(...names),
    fc.constantFrom(...categories.map(category => `@${category}`), '@none'),
    fc.constantFrom('config|get', 'client|id', 'client', 'config', 'CONFIG|SET', 'xinfo', 'Get'),
    fc.constantFrom('select|0', 'select|1', 'get|a', 'get|b', 'set|A', 'select|', 'config|get|a'),
    fc.constantFrom('none', '', 'none|a', 'config|none', 'config|', 'get|a|b', '|'),
  )
  return fc.tuple(fc.constantFrom('+', '+', '-'), what).map(parts => parts.join(''))
}

/** Most users would have no rights on commands, and nothing else of them would be asked. */
export const beginnings = fc.constantFrom<ArgvBuilder>(
  ...[['on'], ['+@all'], ['+@all', '~a*', '&a*'], ['+@all', '%R~a*', '%W~b*', '(+@all &b* ~1)']],
)

/** Words of one ACL SETUSER. */
export function rules(
  names: readonly string[],
  categories: readonly string[],
): fc.Arbitrary<ArgvBuilder> {
  const right = fc.oneof(
    { weight: 4, arbitrary: onCommands(names, categories) },
    { weight: 3, arbitrary: keys },
    { weight: 2, arbitrary: channels },
    { weight: 2, arbitrary: wholes },
  )
  const selector = fc
    .tuple(fc.constantFrom('', ' '), fc.array(right, { maxLength: 4 }))
    .map(([space, words]) => [`(${space}${words.join(' ')}${space})`])
  // As a shell splits it.
  const split = selector.map(([text = '']) => text.split(' '))
  const rule = fc.oneof(
    { weight: 12, arbitrary: right.map(word => [word]) },
    { weight: 2, arbitrary: flags.map(word => [word]) },
    { weight: 1, arbitrary: passwords.map(word => [word]) },
    { weight: 2, arbitrary: selector },
    { weight: 1, arbitrary: split },
    { weight: 1, arbitrary: fc.constantFrom([')'], ['()'], ['(on)']) },
  )
  // Redis 7.0 forgets one parenthesis after another.
  const open = fc.constantFrom<ArgvBuilder>(...Array(20).fill([]), ['('], ['(~a', '+get'])
  return fc
    .tuple(fc.array(rule, { minLength: 1, maxLength: 3 }), open)
    .map(([words, last]) => [...words.flat(), ...last])
}

/** Words without which a command names no keys. */
const HEADS: Readonly<Record<string, ArgvBuilder>> = {
  xread: ['xread', 'COUNT', '1', 'STREAMS'],
  xreadgroup: ['xreadgroup', 'NOACK', 'GROUP', 'g', 'c', 'STREAMS'],
}

const CHANNELS = /^(s?publish|[ps]?(un)?subscribe)$/

/** A command that one may ask ACL DRYRUN about. @param commands full names with their arity */
export function anyCommand(
  commands: readonly { readonly name: string; readonly arity: number }[],
): fc.Arbitrary<ArgvBuilder> {
  const anyOfThem = fc.constantFrom(...commands)
  const ofChannels = fc.constantFrom(...commands.filter(one => CHANNELS.test(one.name)))
  const one = fc.oneof({ weight: 9, arbitrary: anyOfThem }, { weight: 1, arbitrary: ofChannels })
  return fc
    .tuple(one, fc.array(name, { minLength: 9, maxLength: 9 }), fc.nat(3))
    .map(([{ name: full, arity }, args, more]) => {
      const head = HEADS[full]
      if (head !== undefined) return [...head, ...args.slice(0, 2 + more)]
      const words = [...full.split('|'), ...args]
      return words.slice(0, arity > 0 ? arity : -arity + more)
    })
}
