// Users and logins at the broker: who gets in, what is refused, and what a change means for clients that are connected.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import { aclBudget } from '../../../../src/broker/acl/acl-budget.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { Rig, type RigClient } from '../rig.ts'

const NOAUTH = 'NOAUTH Authentication required.'

function textOf(reply: Reply): string {
  if ('text' in reply) return reply.text
  return 'bytes' in reply ? Buffer.from(reply.bytes).toString('latin1') : reply.kind
}

function say(client: RigClient, line: string): string {
  return textOf(client.await(...line.split(' ')))
}

/** A rig whose default user needs a password, and a client that may do everything. */
function closed(): { rig: Rig; admin: RigClient } {
  const rig = new Rig()
  const admin = rig.client()
  assert.equal(say(admin, 'ACL SETUSER default resetpass >open'), 'OK')
  return { rig, admin }
}

test('without a password a client may only log in, and an unknown command is told first', () => {
  const { rig, admin } = closed()
  const client = rig.client()
  assert.equal(say(client, 'PING'), NOAUTH)
  assert.match(say(client, 'NONSENSE'), /^ERR unknown command/)
  assert.match(say(client, 'GET'), /^ERR wrong number/)
  assert.equal(say(client, 'GET far'), NOAUTH)
  assert.match(say(client, 'HELLO 3'), /^NOAUTH HELLO must be called/)
  assert.equal(client.session.protocol, 2)
  assert.match(say(client, 'AUTH wrong'), /^WRONGPASS/)
  assert.equal(say(client, 'AUTH open'), 'OK')
  assert.equal(say(client, 'PING'), 'PONG')
  assert.equal(say(client, 'RESET'), 'RESET')
  assert.equal(say(client, 'PING'), NOAUTH)
  assert.equal(client.ask('HELLO', '3', 'AUTH', 'default', 'open').kind, 'map')
  // As in Redis, a client that was let in before stays.
  assert.equal(say(admin, 'PING'), 'PONG')
})

test('early-certificate: a client that came before its user exists is let in by its certificate then', () => {
  const { rig, admin } = closed()
  const [alice, other] = ['alice', undefined].map(name =>
    rig.client(true, 'resp', '10.0.0.9:1', name),
  ) as [RigClient, RigClient]
  assert.equal(say(alice, 'GET a'), NOAUTH)
  say(admin, 'ACL SETUSER bob on +@all ~*')
  assert.equal(say(alice, 'GET a'), NOAUTH)
  say(admin, 'ACL SETUSER alice on +@all ~*')
  assert.equal(textOf(alice.ask('ACL', 'WHOAMI')), 'alice')
  assert.equal(say(other, 'GET a'), NOAUTH)
})

test('a wrong login is answered late, and right ones meanwhile at once', () => {
  const { rig } = closed()
  const guesser = rig.client()
  assert.equal(guesser.send('AUTH', 'nobody', 'x'), false)
  assert.equal(say(rig.client(), 'AUTH open'), 'OK')
  assert.deepEqual(guesser.heard, [])
  rig.clock.advance(499)
  assert.deepEqual(guesser.heard, [])
  rig.clock.advance(1)
  assert.match(guesser.heard[0] ?? '', /^WRONGPASS/)
})

test('a transaction has one guess, and then its connection waits', () => {
  const rig = new Rig({ mode: 'standalone' })
  const admin = rig.client()
  say(admin, 'ACL SETUSER ann on >secret +@all')
  for (const line of ['MULTI', 'AUTH ann x', 'AUTH ann secret']) say(admin, line)
  const exec = admin.ask('EXEC')
  assert.deepEqual('items' in exec && (exec.items as Reply[]).map(textOf), [
    'WRONGPASS invalid username-password pair or user is disabled.',
    'WRONGPASS invalid username-password pair or user is disabled.',
  ])
  assert.equal(admin.session.paused, true)
  rig.clock.advance(500)
  assert.equal(admin.session.paused, false)
})

test('NOPERM comes before MOVED, and after a wrong number of arguments', () => {
  const { rig, admin } = closed()
  say(admin, 'ACL SETUSER ann on >a +get ~own*')
  const ann = rig.client()
  say(ann, 'AUTH ann a')
  // Node 2 leads this key.
  assert.match(say(admin, 'GET foo2'), /^MOVED|null/)
  const far = ['foo', 'bar', 'baz', 'a', 'b'].find(key =>
    say(admin, `GET ${key}`).startsWith('MOVED'),
  )
  assert.ok(far)
  assert.match(say(ann, `GET ${far}`), /^NOPERM No permissions to access a key/)
  assert.match(say(ann, `SET ${far} 1`), /^NOPERM User ann has no permissions to run the 'set'/)
  assert.match(say(ann, 'SET'), /^ERR wrong number/)
})

test('a refused command spoils its transaction, and a right that is lost before EXEC costs one command', () => {
  const rig = new Rig({ mode: 'standalone' })
  const admin = rig.client()
  say(admin, 'ACL SETUSER ann on nopass ~* +multi +exec +set +get +incr +ping')
  const ann = rig.client()
  say(ann, 'AUTH ann x')
  say(ann, 'MULTI')
  assert.match(say(ann, 'DEL a'), /^NOPERM/)
  assert.match(say(ann, 'EXEC'), /^EXECABORT/)

  for (const line of ['MULTI', 'PING', 'SET a 1', 'INCR a', 'GET a']) say(ann, line)
  say(admin, 'ACL SETUSER ann -incr -ping')
  const exec = ann.ask('EXEC')
  const replies = 'items' in exec ? (exec.items as Reply[]).map(textOf) : []
  assert.match(replies[0] ?? '', /^NOPERM ACLs rules changed/)
  assert.equal(replies[1], 'OK')
  assert.match(replies[2] ?? '', /no permission to execute the command/)
  assert.equal(replies[3], '1')

  say(admin, 'ACL SETUSER ann -exec')
  say(ann, 'MULTI')
  assert.match(say(ann, 'EXEC'), /^EXECABORT Transaction discarded because of: NOPERM/)
  assert.equal(ann.session.transaction, null)
})

test('clients of a removed user are closed, also if the user is made again at once', () => {
  const { rig, admin } = closed()
  for (const line of ['ACL SETUSER ann on nopass +@all ~*', 'ACL SETUSER bob on nopass +@all'])
    say(admin, line)
  const [ann, bob] = [rig.client(), rig.client()]
  say(ann, 'AUTH ann x')
  say(bob, 'AUTH bob x')
  // Both changes come from another node, and this one sees them at once.
  const rules = rig.users.table().rows.get('ann')?.rules ?? ''
  rig.users.elsewhere(['ann', null])
  rig.users.elsewhere(['ann', rules])
  rig.broker.flush()
  assert.match(ann.closed ?? '', /removed/)
  assert.equal(bob.closed, null)
  assert.equal(say(admin, 'ACL DELUSER default'), "ERR The 'default' user cannot be removed")
})

test('a subscriber that lost a channel is closed, others stay', () => {
  const { rig, admin } = closed()
  say(admin, 'ACL SETUSER ann on nopass +@all resetchannels &news &jobs:*')
  const subscribers = ['SUBSCRIBE news', 'PSUBSCRIBE jobs:*'].map(line => {
    const client = rig.client()
    Object.assign(client, { deliver: () => {} })
    say(client, 'AUTH ann x')
    client.send(...line.split(' '))
    return client
  })
  say(admin, 'ACL SETUSER ann resetchannels &news')
  rig.clock.turn()
  assert.deepEqual(
    subscribers.map(({ closed: reason }) => reason !== null),
    [false, true],
  )
})

test('a command that waits for data ends with NOPERM when its user loses the key', () => {
  const rig = new Rig({ mode: 'standalone' })
  const admin = rig.client()
  say(admin, 'ACL SETUSER ann on nopass +@all ~jobs ~log ~old')
  const waits = [
    ['BLPOP', 'jobs', '0'],
    ['XREAD', 'BLOCK', '0', 'STREAMS', 'log', '$'],
    ['BLPOP', 'old', '0'],
  ]
  const clients = waits.map(args => {
    const client = rig.client()
    say(client, 'AUTH ann x')
    client.send(...args)
    return client
  })
  say(admin, 'ACL SETUSER ann resetkeys ~old')
  rig.clock.turn()
  assert.deepEqual(
    clients.map(client => client.heard[1]?.slice(0, 6)),
    ['NOPERM', 'NOPERM', undefined],
  )
  assert.equal(say(admin, 'RPUSH jobs 1'), 'integer')
  assert.equal(say(admin, 'LLEN jobs'), 'integer')
})

test('a held command is judged by the rights of the moment when it runs', () => {
  const rig = new Rig({ mode: 'standalone' })
  const admin = rig.client()
  say(admin, 'ACL SETUSER ann on nopass +@all ~*')
  const ann = rig.client()
  say(ann, 'AUTH ann x')
  say(admin, 'CLIENT PAUSE 1000 WRITE')
  ann.send('SET', 'a', '1')
  say(admin, 'ACL SETUSER ann -set')
  say(admin, 'CLIENT UNPAUSE')
  rig.clock.turn()
  assert.match(ann.heard[1] ?? '', /^NOPERM/)
})

test('the password of CONFIG SET is that of the default user, and CONFIG GET hides it', () => {
  const rig = new Rig()
  const admin = rig.client()
  const shown = (): string => {
    const reply = admin.ask('CONFIG', 'GET', 'requirepass')
    return 'items' in reply ? textOf((reply.items as Reply[])[1] as Reply) : ''
  }
  assert.equal(shown(), '')
  assert.equal(say(admin, 'CONFIG SET requirepass secret maxclients 77'), 'OK')
  assert.equal(shown(), '(redacted)')
  assert.match(say(admin, 'CONFIG SET requirepass (redacted)'), /^ERR CONFIG SET failed/)
  const client = rig.client()
  assert.equal(say(client, 'PING'), NOAUTH)
  assert.equal(say(client, 'AUTH secret'), 'OK')
  assert.equal(admin.ask('CONFIG', 'SET', 'requirepass', '').kind, 'simple')
  assert.equal(say(rig.client(), 'PING'), 'PONG')
})

test('ACL LOG groups refusals by reason, context and object', () => {
  const { rig, admin } = closed()
  say(admin, 'ACL SETUSER ann on >a +get +subscribe +multi ~own resetchannels')
  const ann = rig.client()
  Object.assign(ann, { deliver: () => {} })
  const said = [
    'AUTH ann b',
    'AUTH ann a',
    'GET a',
    'GET a',
    'SET own 1',
    'SUBSCRIBE news',
    'MULTI',
    'GET a',
  ]
  for (const line of said) say(ann, line)
  const log = admin.ask('ACL', 'LOG')
  const rows = 'items' in log ? (log.items as Reply[]) : []
  const facts = rows.map(row => {
    const items = 'items' in row ? (row.items as Reply[]) : []
    const at = (name: string): string => {
      const value = items[items.findIndex(item => textOf(item) === name) + 1] as Reply
      return value.kind === 'integer' ? String(value.value) : textOf(value)
    }
    return ['count', 'reason', 'context', 'object', 'username'].map(at).join(' ')
  })
  assert.deepEqual(facts, [
    '1 key multi a ann',
    '1 channel toplevel news ann',
    '1 command toplevel set ann',
    '2 key toplevel a ann',
    '1 auth toplevel AUTH ann',
  ])
  assert.equal(say(admin, 'ACL LOG RESET'), 'OK')
  assert.deepEqual(admin.ask('ACL', 'LOG'), { kind: 'array', items: [] })
})

const LATE_ALL = '~* &* +@all'

test('a node that hears late of changes closes those whom it should not have let in', () => {
  const rig = new Rig()
  const [stranger, other] = [rig.client(), rig.client()]
  say(stranger, 'ACL SETUSER ann on >one >two +@all ~*')
  const clients = ['one', 'two'].map(password => {
    const client = rig.client()
    say(client, `AUTH ann ${password}`)
    return client
  })
  const closed = (): boolean[] =>
    [stranger, other, ...clients].map(client => {
      rig.broker.flush()
      return client.closed !== null
    })
  // In time: as in Redis, who is in stays in.
  rig.users.elsewhere(['default', `on #${'0'.repeat(64)} ${LATE_ALL}`])
  assert.deepEqual(closed(), [false, false, false, false])
  assert.equal(say(stranger, 'PING'), 'PONG')

  rig.users.isLate = true
  const two = createHash('sha256').update('two').digest('hex')
  rig.users.elsewhere(['ann', `on #${two} ${LATE_ALL}`], ['default', `off nopass ${LATE_ALL}`])
  assert.deepEqual(closed(), [true, true, true, false])
  assert.equal(say(clients[1] as RigClient, 'ACL WHOAMI'), 'ann')
})

test('a node that does not know its users lets nobody in, and then those who came before', () => {
  const rig = new Rig()
  rig.users.isLoading = true
  rig.broker.flush()
  const client = rig.client()
  const certified = rig.client(true, 'resp', undefined, 'ann')
  for (const line of ['PING', 'AUTH default x', 'ACL SETUSER eve on nopass +@all', 'HELLO 3'])
    assert.match(say(client, line), /^LOADING/, line)
  rig.users.isLoading = false
  rig.users.elsewhere(['ann', `on ${LATE_ALL}`], ['default', `off ${LATE_ALL}`])
  rig.broker.flush()
  assert.equal(say(client, 'PING'), NOAUTH)
  assert.equal(say(certified, 'ACL WHOAMI'), 'ann')
})

test('a change of users has no effect if its author has lost the right when it would take effect', () => {
  const { rig, admin } = closed()
  say(admin, 'ACL SETUSER eve on >x +acl|setuser +@connection')
  const names = (): string[] => [...rig.users.table().rows.keys()]
  const change = 'ACL SETUSER eve on nopass ~* &* +@all'
  const tried = (before: () => void): string => {
    const eve = rig.client()
    say(eve, 'AUTH eve x')
    rig.users.before = before
    eve.send(...change.split(' '))
    return eve.heard.at(-1) ?? ''
  }
  const eve = rig.users.table().rows.get('eve')?.rules ?? ''
  const narrowed = tried(() => rig.users.elsewhere(['eve', eve.replace('+acl|setuser', '')]))
  assert.match(narrowed, /^NOPERM User eve has no permissions to run the 'acl\|setuser' command/)
  rig.users.elsewhere(['eve', eve])
  rig.broker.flush()
  tried(() => rig.users.elsewhere(['eve', null]))
  assert.deepEqual(names(), ['default'])
})

test('a change of users that waited too long, or whose client has left, has no effect', () => {
  const { rig } = closed()
  const ask = (name: string): RigClient => {
    const client = rig.client()
    say(client, 'AUTH open')
    client.send('ACL', 'SETUSER', name)
    return client
  }
  let release = (): void => {}
  const { change } = rig.users
  rig.users.change = (base, edits, done) => {
    release = () => {
      rig.users.change = change
      done({ kind: 'no-leader' })
    }
    assert.ok(base > 0 && edits.length === 1)
  }
  const [first, gone, late] = [ask('first'), ask('gone'), ask('late')]
  rig.broker.disconnect(gone.session)
  rig.clock.advance(5_001)
  release()
  assert.match(first.heard.at(-1) ?? '', /^CLUSTERDOWN/)
  assert.match(late.heard.at(-1) ?? '', /^CLUSTERDOWN/)
  assert.deepEqual([...rig.users.table().rows.keys()], ['default'])
})

test('names of users have a bound, and no line breaks', () => {
  const { admin } = closed()
  const name = 'n'.repeat(limits.userNameBytesMax)
  assert.equal(say(admin, `ACL SETUSER ${name}`), 'OK')
  assert.match(say(admin, `ACL SETUSER ${name}n`), /^ERR the name of a user is longer than 1024/)
  for (const space of ['\n', '\r', '\t', '\v', '\f', ' ', '\0'])
    assert.match(textOf(admin.ask('ACL', 'SETUSER', `a${space}b`)), /^ERR Usernames can't contain/)
})

test('EXEC of many commands is quick after a right was lost, and ACL LOG has one entry of each kind', () => {
  const rig = new Rig({ mode: 'standalone' })
  const admin = rig.client()
  say(admin, 'ACL SETUSER ann on nopass ~* +multi +exec +get +ping')
  const ann = rig.client()
  for (const line of ['AUTH ann x', 'MULTI']) say(ann, line)
  for (let i = 0; i < 1_000; i += 1) for (const line of ['GET a', 'PING']) say(ann, line)
  say(admin, 'ACL SETUSER ann -get -ping')
  const exec = ann.ask('EXEC')
  const replies = 'items' in exec ? (exec.items as Reply[]).map(textOf) : []
  assert.equal(replies.length, 2_000)
  assert.ok(replies.every(text => text.startsWith('NOPERM ACLs rules changed')))
  const log = admin.ask('ACL', 'LOG')
  assert.equal('items' in log ? log.items.length : 0, 2)
})

test('an error that ended one wait does not answer another', () => {
  const rig = new Rig({ mode: 'standalone' })
  const [shard] = rig.shards.values()
  assert.ok(shard !== undefined)
  const admin = rig.client()
  say(admin, 'ACL SETUSER ann on nopass +@all ~jobs')
  const ann = rig.client(false, 'grpc')
  say(ann, 'AUTH ann x')
  ann.send('BLPOP', 'jobs', '5')
  // The element is on its way when the right is lost.
  const [[position]] = ann.session.waits.entries()
  ann.session.unblockErrors.set(position, { kind: 'error', text: 'NOPERM' })
  say(admin, 'RPUSH jobs 1')
  assert.equal(ann.heard.at(-1), 'array')
  assert.equal(ann.session.unblockErrors.size, 0)
})

test('a command that waits for EXEC is judged by its own work, not by that of another client', () => {
  const rig = new Rig({ mode: 'standalone' })
  const [shard] = rig.shards.values()
  assert.ok(shard !== undefined)
  const admin = rig.client()
  say(admin, 'ACL SETUSER ann on nopass ~* +multi +exec +get +publish resetchannels &a &news')
  const ann = rig.client()
  for (const line of ['AUTH ann x', 'MULTI', 'GET a', 'PUBLISH news x']) say(ann, line)
  say(admin, 'ACL SETUSER ann &more')
  shard.manual = true
  ann.send('EXEC')
  aclBudget.spend(Number.MAX_SAFE_INTEGER)
  shard.run()
  const reply = ann.answers.at(-1)?.reply
  const kinds = reply !== undefined && 'items' in reply ? (reply.items as Reply[]) : []
  assert.deepEqual(
    kinds.map(({ kind }) => kind),
    ['null', 'integer'],
  )
})
