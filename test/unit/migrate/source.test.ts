// The texts that name and describe a source, and the progress of a command.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Progress } from '../../../src/cli/progress.ts'
import { Selection } from '../../../src/migrate/selection.ts'
import {
  ReplyError,
  ReplyParser,
  type RespValue,
} from '../../../src/migrate/source/reply-parser.ts'
import { parseClusterNodes } from '../../../src/migrate/source/source.ts'
import { parseSourceUrl } from '../../../src/migrate/source/url.ts'
import { parseUsers } from '../../../src/migrate/users.ts'
import { compareHash } from '../../../src/migrate/verify/compare-value.ts'
import type { KeyReads, Plain } from '../../../src/migrate/verify/sides.ts'

test('a URL names servers or Sentinels, and never a password', () => {
  const plain = { isSecure: false, user: null, service: null }
  assert.deepEqual(parseSourceUrl('cache'), { ...plain, seeds: ['cache:6379'] })
  assert.deepEqual(parseSourceUrl('rediss://a%40b@[::1]:7000/0'), {
    ...plain,
    seeds: ['[::1]:7000'],
    isSecure: true,
    user: 'a@b',
  })
  assert.deepEqual(parseSourceUrl('redis+sentinel://a,b:1/main'), {
    ...plain,
    seeds: ['a:26379', 'b:1'],
    service: 'main',
  })
  for (const [url, message] of [
    ['redis://:s3cr@t/x@host', /^(?!.*s3cr).*--from-password-file/],
    ['http://host', /must begin with redis:/],
    ['redis://host/3', /all databases are read/],
    ['redis+sentinel://host', /name of the primary/],
    ['redis://host:port', /not host:port/],
  ] as const)
    assert.throws(() => parseSourceUrl(url), { code: 'CONFIG', message })
})

test('replies are the same wherever their bytes are cut', () => {
  const bytes = Buffer.from(
    '\n+OK\r\n*3\r\n*0\r\n*2\r\n$3\r\n\r\n\n\r\n$-1\r\n:9007199254740993\r\n-ERR no\r\n:-1\r\n',
  )
  const expected = [
    'OK',
    [[], [Buffer.from('\r\n\n'), null], '9007199254740993'],
    new ReplyError('ERR no'),
    -1,
  ]
  for (let size = 1; size <= bytes.length; size += 1) {
    const replies: RespValue[] = []
    const parser = new ReplyParser(reply => replies.push(reply))
    for (let at = 0; at < bytes.length; at += size) parser.push(bytes.subarray(at, at + size))
    assert.deepEqual(replies, expected)
  }
  for (const text of ['HTTP/1.1 400', '$99999999999\r\n', '*1\r\n'.repeat(20), '+'.repeat(70_000)])
    assert.throws(
      () => new ReplyParser(() => {}).push(Buffer.from(text)),
      /not in the Redis protocol/,
    )
})

test('the primaries of a cluster are those with slots, each with its live replicas', () => {
  const text = `b 10.0.0.2:6379@16379,two.example master - 0 0 2 connected 9000-16383 8 [7->-a]
a :6379@16379 myself,master - 0 0 1 connected 0-7 9-8999
c 10.0.0.3:6379@16379 slave,fail? a 0 0 1 connected
d 10.0.0.4:6379@16379 slave,fail a 0 0 1 disconnected
e 10.0.0.5:6379@16379 master - 0 0 3 connected
f fe80::1:6379@16379,,tls-port=0 slave b 0 0 2 connected
`
  assert.deepEqual(
    parseClusterNodes(text, 'seed:1', true).map(each => `${Object.values(each).join(' | ')}`),
    [
      'slot 0 | seed:1 | 0,7,9,8999 | 10.0.0.3:6379',
      'slot 8 | two.example:6379 | 8,8,9000,16383 | [fe80::1]:6379',
    ],
  )
})

test('--db takes pairs of databases that the target has', () => {
  assert.equal(new Selection({ db: ['20:3'] }).databaseOf(20), 3)
  for (const db of [['3'], ['0:16'], ['1:2', '1:3']])
    assert.throws(() => new Selection({ db }), { code: 'CONFIG', message: /^--db/ })
})

test('users are read from an ACL file, or as redis-cli shows them', () => {
  const lines = ['# ours', '2) "user app on #0a ~a* (~b* +get)"\r', '', 'user idle off']
  assert.deepEqual(parseUsers(lines, 'users.acl'), [
    { name: 'app', rules: ['on', '#0a', '~a*', '(~b* +get)'] },
    { name: 'idle', rules: ['off'] },
  ])
  assert.throws(() => parseUsers(['', 'requirepass s3cret'], 'f'), {
    message: /^f, line 2(?!.*s3cret)/,
  })
})

test('progress says how long each step will take, in a log every five seconds', () => {
  const lines: string[] = []
  let now = 0
  const progress = new Progress({ write: text => lines.push(text) }, () => now)
  for (; now <= 10_000; now += 1000) progress.show('checking', now / 40_000)
  for (; now <= 16_000; now += 1000) progress.show('loading', (now - 11_000) / 500_000)
  assert.deepEqual(lines, [
    'checking: 12 %, about 35 s left\n',
    'checking: 25 %, about 30 s left\n',
    'loading: 1 %, about 8 min left\n',
  ])
})

test('a field that expires at the source between two reads is no difference', async () => {
  const side =
    (expiry: string): KeyReads['source'] =>
    async ([name]) => {
      const replies: Record<string, Plain> = { HSCAN: ['0', ['f', 'v']], HMGET: ['v'] }
      return replies[`${name}`] ?? [expiry]
    }
  const compared = (there: string) =>
    compareHash(
      {
        key: Buffer.from('h'),
        source: side('-2'),
        target: side(there),
        both: async () => ['1', '1'],
      },
      { bytes: 1, isQuick: false },
    )
  assert.equal(await compared('1800000000000'), null)
  assert.match(`${await compared('-1')}`, /the expiry of the field f/)
})
