import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connectionsOf } from '../../../src/outbox/database-url.ts'

test('a URL may have escapes, the name of a driver, a socket or an IPv6 address', () => {
  const partsOf = (url: string) => {
    const [{ user, password, host, port, database } = {}] = connectionsOf(url, {})
    return [user, password, host, port, database]
  }
  assert.deepEqual(partsOf('postgresql+psycopg://ann:a%2Fb@c+d@db:6432/shop'), [
    'ann',
    'a/b@c+d',
    'db',
    6432,
    'shop',
  ])
  assert.deepEqual(partsOf('jdbc:postgresql://[::1]:5/shop?user=ann&password=a+b'), [
    'ann',
    'a+b',
    '::1',
    5,
    'shop',
  ])
  const socket = connectionsOf('postgres:///shop?host=/run/postgresql', {})
  assert.deepEqual(
    socket.map(({ host, ssl }) => [host, ssl]),
    [['/run/postgresql', false]],
  )
})

test('a wrong URL is refused with its fault, and without its password', () => {
  const cases: [string, RegExp][] = [
    ['mysql://ann:hunter2@db/shop', /must have the form/],
    ['host=db password=hunter2', /must have the form/],
    ['postgres://ann:12/hunter2@db/shop', /%2F/],
    ['postgres://ann:12#hunter2@db/shop', /%23/],
    ['postgres://ann:12?hunter2@db/shop', /%3F/],
    ['postgres://ann:hunter2@db:port/shop', /port/],
    ['postgres://ann:hunter2@a,b/shop', /several hosts/],
    ['postgres://ann:hunter2@db/shop?sslmode=yes', /sslmode must be/],
    ['postgres://ann:hunter2@db/shop?sslrootcert=/absent.pem', /sslrootcert: ENOENT/],
  ]
  for (const [url, fault] of cases)
    assert.throws(
      () => connectionsOf(url, {}),
      ({ message }: Error) => fault.test(message) && !message.includes('hunter2'),
      url,
    )
})
