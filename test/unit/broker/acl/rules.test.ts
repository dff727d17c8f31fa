import assert from 'node:assert/strict'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import { changed } from '../../../../src/broker/acl/rules.ts'
import { newUser } from '../../../../src/broker/acl/user.ts'
import { textOf } from '../../../../src/broker/acl/user-text.ts'
import { context, dryRun, faultOf, userWith } from './rig.ts'

const HASH = '2c70e12b7a0646f92279f427c7b38e7334d8e5389cff167a1dc30e73f826b683'

test('rules add to what the user has, and leave the user as it was', () => {
  const one = userWith('on', '~a*', '+get')
  const before = textOf(one)
  const two = changed(one, ['%W~b', '&c', '-get', '+@stream', '(~d +del)'], context)
  assert.ok('root' in two)
  assert.equal(
    textOf(two),
    'on sanitize-payload ~a* %W~b resetchannels &c -@all -get +@stream (~d resetchannels -@all +del)',
  )
  assert.equal(textOf(one), before)
})

test('passwords are kept as hashes, and nopass and passwords exclude each other', () => {
  const key = ['>key', '>key']
  assert.deepEqual(userWith(...key).passwordHashes, [HASH])
  assert.deepEqual(userWith(`#${HASH}`).passwordHashes, [HASH])
  assert.deepEqual(userWith(...key, '<key').passwordHashes, [])
  assert.deepEqual(userWith(...key, `!${HASH}`).passwordHashes, [])
  assert.deepEqual(userWith(...key, 'nopass').passwordHashes, [])
  assert.ok(userWith('nopass').isOpen)
  assert.ok(!userWith('nopass', '>key').isOpen)
  assert.ok(!userWith('nopass', 'resetpass').isOpen)
})

test('a wrong rule is named with the text of Redis', () => {
  const wrong = (rule: string, why: string) =>
    assert.equal(faultOf('on', rule), `ERR Error in ACL SETUSER modifier '${rule}': ${why}`)
  wrong('nonsense', 'Syntax error')
  wrong('~a b', 'Syntax error')
  wrong('%~a', 'Syntax error')
  wrong('+none', 'Unknown command or category name in ACL')
  wrong('-@none', 'Unknown command or category name in ACL')
  wrong('-select|0', 'Unknown command or category name in ACL')
  wrong('+config|get|a', 'Allowing first-arg of a subcommand is not supported')
  wrong('<none', 'The password you are trying to remove from the user does not exist')
  wrong(
    '(~* ~a)',
    `${'Adding a pattern after the * pattern'} (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns`,
  )
  assert.equal(
    faultOf('(~a', '+get'),
    "ERR Unmatched parenthesis in acl selector starting at '(~a'.",
  )
})

test('rules on commands that only Redis has are kept, and change no right', () => {
  const rules = '+PFcount -migrate +get +module|list -module -function|load +geoadd|Key (+bitop)'
  const user = userWith('~*', ...rules.split(' '))
  const kept = '-@all +pfcount -migrate +get -module -function|load +geoadd|key'
  assert.equal(user.root.commands.text, kept)
  assert.equal(user.selectors[0]?.commands.text, '-@all +bitop')
  assert.equal(dryRun(user, 'GET', 'k'), 'OK')
  assert.match(dryRun(userWith('+function|load'), 'FUNCTION', 'FLUSH'), /no permissions/)
  assert.ok(userWith('~*', '&*', '+@all', '-migrate', '-script|debug').isUnrestricted)
  for (const rule of ['+pfcounts', '+module|none', '+function|none', '-pfcount|a', '+constructor'])
    assert.match(faultOf(rule), /Unknown command/)
  assert.match(faultOf('+module|list|a'), /first-arg of a subcommand/)
  for (const rule of ['+pfcount|', '+pfcount|a b']) assert.match(faultOf(rule), /Syntax error/)
  const words = Array.from({ length: limits.userPatternsMax + 1 }, (_, i) => `+pfcount|${i}`)
  assert.match(faultOf(...words), /more than 512 patterns/)
})

test('rules of Valkey and of modules change no right, and limits on databases are refused', () => {
  const rules = '~* &* alldbs +@all -commandlog -client|capa -@json +@array -JSON.SET (alldbs +get)'
  const user = userWith(...rules.split(' '))
  assert.ok(user.isUnrestricted)
  assert.equal(user.root.commands.text, '+@all -commandlog -client|capa -json.set')
  for (const rule of ['db=1,2', 'resetdbs', '(db=0)'])
    assert.match(faultOf(rule), /cannot limit a user to some databases/)
  for (const rule of ['-@jsno', '-config.set']) assert.match(faultOf(rule), /Unknown command/)
})

test('a user has a bounded size and a bounded number of patterns', () => {
  const many = (count: number, rule: (i: number) => string) =>
    Array.from({ length: count }, (_, i) => rule(i))
  const max = limits.userPatternsMax
  userWith(...many(max, i => `~${i}:*`))
  assert.match(faultOf(...many(max, i => `~${i}:*`), '&a'), /more than 512 patterns/)
  assert.match(faultOf(...many(max / 16, i => `~*${i}:*`), '&a'), /more than 512 patterns/)
  assert.match(faultOf(...many(max + 1, i => `+select|${i}`)), /more than 512 patterns/)
  assert.match(faultOf(...many(limits.userSelectorsMax + 1, () => '()')), /more than 64 selectors/)
  const size = limits.userRulesBytesMax
  assert.match(faultOf(...many(size / 4 + 1, () => '+get')), /longer than 65536 bytes/)
  assert.match(faultOf(`~${'a'.repeat(limits.patternBytesMax + 1)}`), /longer than 1024 bytes/)
  assert.match(faultOf(`>${'a'.repeat(limits.passwordBytesMax + 1)}`), /longer than 4096 bytes/)
  const hashes = many(900, i => `#${String(i).padStart(64, '0')}`)
  const full = userWith(...hashes)
  const more = changed(
    full,
    hashes.map(hash => hash.replace('#0', '#1')),
    context,
  )
  assert.ok('text' in more && /longer than 65536 bytes/.test(more.text))
})

test('*, however it is written, is the pattern after which no other may come', () => {
  for (const all of [['~*'], ['allkeys'], ['%RW~*'], ['%R~*', '%W~*']])
    assert.equal(textOf(userWith('~a', ...all)), textOf(userWith('~*')))
})

test('what a selector would mean otherwise when its text is read again is refused', () => {
  for (const word of ['~a)', '~"a"', "~'a"]) assert.match(faultOf(`(${word} +get)`), /Syntax error/)
  assert.equal(dryRun(userWith('(~a +get)'), 'GET', 'a'), 'OK')
})

test('reset leaves what a new user has', () => {
  const user = changed(userWith('on', 'nopass', '~*', '&*', '+@all', '()'), ['reset'], context)
  assert.ok('root' in user)
  assert.equal(textOf(user), textOf(newUser('u')))
})
