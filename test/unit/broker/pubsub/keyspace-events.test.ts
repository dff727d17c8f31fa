// notify-keyspace-events and client-output-buffer-limit are read and written as in Redis.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Shard } from '../../../../src/broker/ports.ts'
import {
  KeyspaceEvents,
  readKeyEvents,
  showKeyEvents,
} from '../../../../src/broker/pubsub/keyspace-events.ts'
import type { RuntimeSettings } from '../../../../src/broker/runtime-settings.ts'
import {
  OUTPUT_LIMITS,
  readOutputLimits,
  showOutputLimits,
  unlimitedBytes,
} from '../../../../src/broker/sessions/output-limits.ts'
import { EVENT } from '../../../../src/machine/keys/key-events.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import { Ear, WiredNode } from './subscribers.ts'

test('event classes are written in the order of Redis', () => {
  const cases: [string, string][] = [
    ['', ''],
    ['AKE', 'AKE'],
    ['KEA', 'AKE'],
    ['AKEm', 'AKEm'],
    ['AKEn', 'AKE'],
    ['nE', 'nE'],
    ['g$lshzxetdKE', 'AKE'],
    ['Kx', 'xK'],
    ['KKxx', 'xK'],
    ['EtKsl', 'lstKE'],
  ]
  for (const [given, shown] of cases) {
    const flags = readKeyEvents(given)
    assert.equal(typeof flags, 'number', given)
    assert.equal(showKeyEvents(flags as number), shown, given)
  }
  assert.equal(readKeyEvents('KEq'), "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
})

function listening() {
  const { pubsub } = new WiredNode(1)
  const settings = { keyEvents: readKeyEvents('KA'), onChange: () => {} }
  const events = new KeyspaceEvents(pubsub, settings as unknown as RuntimeSettings, true)
  events.flags = settings.keyEvents as number
  const machine = new Machine()
  events.attach({ machine } as unknown as Shard)
  return {
    subscribe(key: string): Ear {
      const ear = new Ear()
      pubsub.subscriptions.subscribe('channels', ear.listener, `__keyspace@0__:${key}`)
      return ear
    },
    /** One turn with `count` events of the key `many`, and then one of `last`. */
    turn(count: number, many: string): void {
      for (let i = 0; i < count; i += 1) machine.keyspace.notify(EVENT.STRING, 'set', many)
      machine.keyspace.notify(EVENT.STRING, 'set', 'last')
      events.flush()
    },
  }
}

test('events that nobody listens to do not crowd out the others', () => {
  const { subscribe, turn } = listening()
  const ear = subscribe('last')
  turn(1_000_005, 'k')
  assert.deepEqual([ear.heard, ear.closedFor], [['message __keyspace@0__:last set'], null])
})

test('a subscriber that misses an event of a burst is closed, and the next turn begins anew', () => {
  const { subscribe, turn } = listening()
  const long = 'k'.repeat(60_000)
  const ears = [subscribe(long), subscribe('last'), subscribe('other')]
  turn(1_200, long)
  const reason = 'too many keyspace events at once'
  assert.deepEqual(
    ears.map(({ heard, closedFor }) => [heard.length, closedFor]),
    [
      [1_119, reason],
      [0, reason],
      [0, null],
    ],
  )
  const next = subscribe('last')
  turn(2_000, 'other')
  assert.deepEqual([next.heard.length, next.closedFor], [1, null])
})

test('a value names the output limits that change, and an invalid one changes nothing', () => {
  const bytes = (word: string) => (/^\d+$/.test(word) ? Number(word) : null)
  const changes = readOutputLimits('pubsub 100 50 3 NORMAL 7 0 0', bytes)
  assert.deepEqual(changes, {
    pubsub: { hardBytes: 100, softBytes: 50, softFor: 3000 },
    normal: { hardBytes: 7, softBytes: 0, softFor: 0 },
  })
  assert.equal(
    showOutputLimits(OUTPUT_LIMITS),
    'normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60',
  )
  assert.match(String(readOutputLimits('pubsub 1 2', bytes)), /^Wrong number/)
  assert.match(String(readOutputLimits('clients 1 2 3', bytes)), /^Invalid client class/)
  assert.match(String(readOutputLimits('pubsub x 2 3', bytes)), /^Error in hard/)
  assert.match(String(readOutputLimits('pubsub 1 2 -3', bytes)), /^Error in hard/)
})

test('the number of bytes that needs no check is below all limits', () => {
  assert.equal(unlimitedBytes(OUTPUT_LIMITS), OUTPUT_LIMITS.pubsub.softBytes)
  const none = { hardBytes: 0, softBytes: 0, softFor: 0 }
  assert.equal(unlimitedBytes({ normal: none, replica: none, pubsub: none }), Infinity)
})
