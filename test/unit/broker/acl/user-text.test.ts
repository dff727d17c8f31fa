import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclCommands } from '../../../../src/broker/acl/acl-commands.ts'
import { defaultUser, newUser, type User } from '../../../../src/broker/acl/user.ts'
import { describe, textOf, userOf } from '../../../../src/broker/acl/user-text.ts'
import { isError } from '../../../../src/machine/command.ts'
import { toWire } from '../../../compat/conformance/wire.ts'
import { dryRun, index, userWith } from './rig.ts'

/** A build without streams. */
const earlier = new AclCommands(
  [...index.table.specs.values()].filter(({ group }) => group !== 'stream'),
)

function stored(text: string, commands = index.acl): User {
  const user = userOf('u', text, commands)
  assert.ok(!isError(user))
  return user
}

test('the texts are those of Redis 7.4', () => {
  assert.equal(textOf(defaultUser()), 'on nopass sanitize-payload ~* &* +@all')
  assert.equal(textOf(newUser('u')), 'off sanitize-payload resetchannels -@all')
})

test('a stored user is the same again', () => {
  const rules = ['on', '>x', '%R~a"b', '~é*', '&', '+@read', '-get', '+select|0', '(~c +@all)']
  const text = textOf(userWith(...rules))
  assert.equal(textOf(stored(text)), text)
})

test('rules on commands that a build does not have are kept and have no effect there', () => {
  const text = textOf(userWith('~*', '+get', '+xadd', '+xinfo|stream', '-xlen'))
  const there = stored(text, earlier)
  assert.equal(textOf(there), text)
  assert.equal(dryRun(stored(textOf(there)), 'XADD', 's', '*', 'a', 'b'), 'OK')
})

test('a rule that takes an unknown category takes all commands', () => {
  const text = 'on sanitize-payload ~* resetchannels +@all -@queue +get'
  const user = stored(text)
  assert.equal(textOf(user), text)
  assert.equal(dryRun(user, 'GET', 'a'), 'OK')
  assert.match(dryRun(user, 'DEL', 'a'), /no permissions/)
})

test('a damaged text is an error', () => {
  for (const text of ['nonsense', 'on (', '>password', '#123'])
    assert.ok(isError(userOf('u', text, index.acl)), text)
})

test('ACL GETUSER tells the rights of the user and of its selectors', () => {
  const wire = toWire(describe(userWith('on', 'nopass', '~a', '%R~b', '&c', '+get', '(~d)')), 2)
  const plain = JSON.parse(JSON.stringify(wire), (_, value) => value?.items ?? value?.text ?? value)
  assert.deepEqual(plain, [
    ...['flags', ['on', 'nopass', 'sanitize-payload'], 'passwords', []],
    ...['commands', '-@all +get', 'keys', '~a %R~b', 'channels', '&c'],
    ...['selectors', [['commands', '-@all', 'keys', '~d', 'channels', '']]],
  ])
})
