import assert from 'node:assert/strict'
import { test } from 'node:test'
import { settingsOf } from '../../../src/client/options.ts'
import { optionsOfUrl } from '../../../src/client/url.ts'

test('a URL has addresses, a login, TLS and a database', () => {
  const cases = {
    'slotcast://broker': { seeds: ['broker:7101'] },
    ' a:1, [::1]:2\n': { seeds: ['a:1', '[::1]:2'] },
    'SLOTCASTS://ann:p%40ss%3A@a:1,b/3': {
      ...{ seeds: ['a:1', 'b:7101'], tls: true },
      ...{ username: 'ann', password: 'p@ss:', database: 3 },
    },
    'slotcast://:a/b@c:d@h:9/': { seeds: ['h:9'], password: 'a/b@c:d' },
  }
  for (const [url, options] of Object.entries(cases)) assert.deepEqual(optionsOfUrl(url), options)
})

test('the error for a wrong URL names the cause, and not the password', () => {
  const cases = {
    'redis://:secret@h:7001': /slotcast:\/\/.*not redis:\/\/.*gRPC port/,
    'slotcast://:secret@': /address 1 /,
    'slotcast://ann:secret': /address 1 /,
    'slotcast://:secret@a,b:x': /address 2 /,
    'slotcast://h?password=secret': /only the number of a database/,
    'slotcast://:secret%@h': /%25/,
    '': /address 1 /,
  }
  for (const [url, message] of Object.entries(cases))
    assert.throws(
      () => optionsOfUrl(url),
      error => error.code === 'USAGE' && message.test(error.message) && !/secret/.test(error.stack),
      url,
    )
})

test('the default address is used only if no option may have meant another', () => {
  assert.deepEqual(settingsOf({}).seeds, ['127.0.0.1:7101'])
  assert.throws(() => settingsOf({ seed: ['a:1'] }), /no option seed; did you mean seeds\?/)
  assert.throws(() => settingsOf({ seeds: 'a:1' }), /must be an array/)
  assert.throws(() => settingsOf({ seeds: ['redis://a:7001'] }), /first argument of connect/)
})
