// notify-keyspace-events and client-output-buffer-limit are read and written as in Redis.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  KeyspaceEvents,
  readKeyEvents,
  showKeyEvents,
} from '../../../src/broker/keyspace-events.ts'
import {
  OUTPUT_LIMITS,
  readOutputLimits,
  showOutputLimits,
  unlimitedBytes,
} from '../../../src/broker/output-limits.ts'
import type { Shard } from '../../../src/broker/ports.ts'
import type { PubSub } from '../../../src/broker/pubsub/pubsub.ts'
import type { RuntimeSettings } from '../../../src/broker/runtime-settings.ts'
import { EVENT } from '../../../src/machine/key-events.ts'
import { Machine } from '../../../src/machine/machine.ts'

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

test('a turn gathers a million events at most, and the next one begins anew', () => {
  let published = 0
  const pubsub = {
    subscriptions: { channels: new Set(['c']), patterns: new Set() },
    publishHere: () => published++,
  }
  const settings = { keyEvents: readKeyEvents('EA'), onChange: () => {} }
  const events = new KeyspaceEvents(
    pubsub as unknown as PubSub,
    settings as unknown as RuntimeSettings,
    true,
  )
  events.flags = settings.keyEvents as number
  const machine = new Machine()
  events.attach({ machine } as unknown as Shard)
  for (const count of [1_000_005, 3]) {
    for (let i = 0; i < count; i += 1) machine.keyspace.notify(EVENT.STRING, 'set', 'k')
    events.flush()
  }
  assert.equal(published, 1_000_003)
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
