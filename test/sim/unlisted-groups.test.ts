// The list of a queue's partitions was deleted, and a consumer has made an empty stream under its name.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { numbered, Site } from './job-site.ts'
import { RedisClient } from './redis-client.ts'

test('a seek reaches the partitions, and not the empty stream', () => {
  const site = new Site('seek beside a stream', { shards: 3 })
  assert.equal(site.call('configure', { partitions: 2, settings: { retentionMs: 1e6 } }), null)
  site.put(numbered(4))
  const redis = new RedisClient(site, site.leader('q'))
  assert.equal(redis.ask('DEL q'), 1)
  assert.equal(redis.ask('XGROUP CREATE q workers 0 MKSTREAM'), 'OK')
  site.pass(300)
  site.at = site.followers().find(node => node !== site.at)
  assert.equal(site.call('seek', { group: 'audit', time: 0 }), null)
  assert.deepEqual(site.call('describe').settings.groups, ['audit'])
})
