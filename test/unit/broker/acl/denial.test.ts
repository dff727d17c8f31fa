import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { limits } from '../../../../src/base/limits.ts'
import { aclDenial, denialReply, mayListen } from '../../../../src/broker/acl/denial.ts'
import { isError } from '../../../../src/machine/command.ts'
import { dryRun, dryRunOf, index, userWith } from './rig.ts'

const key = (name: string) => `User u has no permissions to access the '${name}' key`
const command = (name: string) => `User u has no permissions to run the '${name}' command`
const channel = (name: string) => `User u has no permissions to access the '${name}' channel`

test('a command needs its bit, its subcommand, or its first argument', () => {
  const user = userWith('~*', '+get', '+config', '-config|set', '+select|0')
  assert.equal(dryRun(user, 'GET', 'a'), 'OK')
  assert.equal(dryRun(user, 'DEL', 'a'), command('del'))
  assert.equal(dryRun(user, 'CONFIG', 'GET', 'a'), 'OK')
  assert.equal(dryRun(user, 'CONFIG', 'SET', 'a', 'b'), command('config|set'))
  assert.equal(dryRun(user, 'SELECT', '0'), 'OK')
  assert.equal(dryRun(user, 'SELECT', '1'), command('select'))
  assert.equal(dryRun(userWith(), 'AUTH', 'a'), 'OK')
})

test('every key of a command counts, with what the command does to it', () => {
  const user = userWith('+@all', '%R~r*', '%W~w*', '~b*')
  assert.equal(dryRun(user, 'DEL', 'w', 'b', 'r'), key('r'))
  assert.equal(dryRun(user, 'COPY', 'r', 'w'), 'OK')
  assert.equal(dryRun(user, 'COPY', 'w', 'r'), key('w'))
  assert.equal(dryRun(user, 'LMOVE', 'b', 'r', 'LEFT', 'LEFT'), key('r'))
  assert.equal(dryRun(user, 'LMPOP', '2', 'b', 'x', 'LEFT'), key('x'))
  assert.equal(dryRun(user, 'XREAD', 'STREAMS', 'r', 'w', '0', '0'), key('w'))
  assert.equal(dryRun(user, 'SET', 'w', '1'), 'OK')
  // Of these replies, one can tell the old value, if only by guessing.
  for (const more of [['GET'], ['IFEQ', '0'], ['KEEPTTL', 'IFNE', '0']])
    assert.equal(dryRun(user, 'SET', 'w', '1', ...more), key('w'))
  // They return what is in the stream.
  assert.equal(dryRun(user, 'XCLAIM', 'w', 'g', 'c', '0', '1-0', 'FORCE'), key('w'))
  assert.equal(dryRun(user, 'XAUTOCLAIM', 'w', 'g', 'c', '0', '0'), key('w'))
  assert.equal(dryRun(user, 'XCLAIM', 'b', 'g', 'c', '0', '1-0'), 'OK')
  // Whether a key is there may be known with any right to it.
  assert.equal(dryRun(user, 'EXISTS', 'r', 'w'), 'OK')
  assert.equal(dryRun(user, 'EXISTS', 'x'), key('x'))
})

test('a group called streams does not open other streams', () => {
  const user = userWith('+@all', '~STREAMS')
  const read = ['XREADGROUP', 'NOACK', 'GROUP', 'g', 'STREAMS', 'STREAMS', 'secret', '>']
  assert.equal(dryRun(user, ...read), key('secret'))
})

test('channels match by their name, and patterns only word for word', () => {
  const user = userWith('+@all', '&news.*')
  for (const name of ['PUBLISH', 'SPUBLISH']) {
    assert.equal(dryRun(user, name, 'news.a', 'x'), 'OK')
    assert.equal(dryRun(user, name, 'a', 'news.a'), channel('a'))
  }
  assert.equal(dryRun(user, 'SUBSCRIBE', 'news.a', 'a'), channel('a'))
  assert.equal(dryRun(user, 'SSUBSCRIBE', 'a'), channel('a'))
  assert.equal(dryRun(user, 'PSUBSCRIBE', 'news.*'), 'OK')
  assert.equal(dryRun(user, 'PSUBSCRIBE', 'news.a*'), channel('news.a*'))
  assert.equal(dryRun(user, 'PUNSUBSCRIBE', 'a*'), 'OK')
  assert.ok(mayListen(user, 'news.a', false) && !mayListen(user, 'a', false))
  assert.ok(mayListen(user, 'news.*', true) && !mayListen(user, 'news.a', true))
})

test('one selector must allow the whole command', () => {
  const user = userWith('+get', '~a', '(+set ~b)', '(+copy ~a)', '(+copy ~b)')
  assert.equal(dryRun(user, 'GET', 'a'), 'OK')
  assert.equal(dryRun(user, 'SET', 'b', '1'), 'OK')
  assert.equal(dryRun(user, 'GET', 'b'), key('b'))
  assert.equal(dryRun(user, 'COPY', 'a', 'b'), key('b'))
})

test('patterns match as KEYS does', () => {
  const may = (pattern: string, name: string) =>
    dryRun(userWith('+get', `~${pattern}`), 'GET', name) === 'OK'
  assert.ok(may('a', 'a') && !may('a', 'ab') && !may('ab', 'a'))
  assert.ok(may('a*', 'a') && may('a**', 'abc') && !may('a*', 'b'))
  assert.ok(may('*:a', 'b:a') && may('[ab]?', 'bc') && !may('[ab]?', 'b'))
  assert.ok(may('a\\*', 'a*') && !may('a\\*', 'ab'))
  assert.ok(may('**', 'a') && !may('**', '') && may('', ''))
})

test('clients get the texts of Redis 7.4, which do not repeat names of keys', () => {
  const user = userWith('+get', '+publish')
  const refused = (...words: string[]) => {
    const argv = Argv.of(...words)
    const found = index.find(argv)
    assert.ok(!isError(found))
    const why = aclDenial(user, found.acl, argv)
    assert.ok(why !== null)
    return [why.kind, why.object, denialReply(user, why).text]
  }
  const text = "NOPERM User u has no permissions to run the 'acl|whoami' command"
  assert.deepEqual(refused('ACL', 'WHOAMI'), ['command', 'acl|whoami', text])
  assert.deepEqual(refused('GET', 'a'), ['key', 'a', 'NOPERM No permissions to access a key'])
  const noChannel = 'NOPERM No permissions to access a channel'
  assert.deepEqual(refused('PUBLISH', 'b', ''), ['channel', 'b', noChannel])
})

test('first arguments are compared without the case of A to Z only, and long ones not at all', () => {
  const user = userWith('+@all', '-get', '-set', '+get|Ab', '+get|\u00c9', '~*')
  const get = (word: string) => {
    const argv = Argv.from(['GET', Buffer.from(word, 'latin1')])
    const found = index.find(argv)
    assert.ok(!isError(found))
    return aclDenial(user, found.acl, argv) === null
  }
  assert.ok(get('aB') && get('\u00c9'))
  assert.ok(!get('\u00e9') && !get('a'.repeat(limits.patternBytesMax + 1)))
})

test('a command whose keys take too long to compare is refused', () => {
  const tooMuch = 'ERR too many keys for a user with so many patterns'
  const prefixes = [...Array(limits.userPatternsMax).keys()].map(i => `~tenant:${i}:*`)
  const keys = (count: number, of: (i: number) => string) =>
    Array.from({ length: count }, (_, i) => of(i))
  const many = userWith('+@all', ...prefixes)
  assert.equal(dryRunOf(many, ['DEL', ...keys(100_000, i => `tenant:${510 + (i % 2)}:a`)]), tooMuch)
  // Keys that are alike cost little, however many there are.
  assert.equal(dryRunOf(many, ['DEL', ...keys(100_000, i => `tenant:511:${i}`)]), 'OK')
  assert.equal(dryRunOf(many, ['DEL', ...keys(5_000, i => `tenant:${510 + (i % 2)}:a`)]), 'OK')

  const wild = userWith('+@all', ...keys(32, i => `~*:tenant${i}:*`))
  assert.equal(dryRunOf(wild, ['DEL', ...keys(50_000, i => `a:tenant${30 + (i % 2)}:a`)]), tooMuch)
  const classes = userWith('+@all', `~*:${'[0-9a-f]'.repeat(32)}:*`)
  const long = 'a'.repeat(limits.keyBytesMax)
  assert.equal(dryRun(classes, 'GET', long), key(`${long.slice(0, 128)}... (65408 more bytes)`))
  const matching = `${long.slice(0, -34)}:${'0'.repeat(32)}:`
  assert.equal(dryRun(classes, 'MGET', ...keys(100, () => matching)), 'OK')
  assert.equal(dryRun(classes, 'MGET', ...keys(200, () => matching)), tooMuch)
  const selectors = userWith(...keys(64, () => '(+@all ~a)'))
  const words = keys(150_000, i => (i % 2 === 0 ? 'COUNT' : '1'))
  assert.equal(dryRunOf(selectors, ['XREAD', ...words, 'STREAMS', 'k', '0']), tooMuch)
  const options = keys(150_000, () => 'GEX')
  assert.equal(dryRunOf(selectors, ['SET', 'k', 'v', ...options]), tooMuch)
  // What was too much for one command is not for the next.
  assert.equal(dryRun(wild, 'GET', 'a:tenant1:a'), 'OK')
})
