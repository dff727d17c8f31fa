// Remedies while others change the same group.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Remedies } from '../../../src/api/remedies.ts'
import { fieldsOf, numberOf, type Run, textOf } from '../../../src/api/value.ts'
import { plainOf } from '../../../src/server/http/api/replies.ts'
import { QueueRig } from '../broker/queue-monitor/rig.ts'

/** `w` has the entries 1-0 and 2-0. The commands `meanwhile` run before the first one that has `word`. */
function racing(word: string, ...meanwhile: string[]) {
  const rig = new QueueRig()
  rig.run('XADD s 1-0 n 1', 'XADD s 2-0 n 2', 'XGROUP CREATE s g 0')
  rig.run('XREADGROUP GROUP g w STREAMS s >', 'XGROUP CREATECONSUMER s g idle')
  const run: Run = async args => {
    if (args.includes(word)) rig.run(...meanwhile.splice(0))
    return plainOf(rig.reply(args.map(textOf).join(' ')))
  }
  const setting = (name: string): number =>
    numberOf(fieldsOf(plainOf(rig.reply('XINFO SETTINGS s g'))).get(name))
  return { rig, setting, remedies: new Remedies(run, 's', 'g') }
}

test('an entry is not lost when two consumers of a plain group are deleted at once', async () => {
  const rig = new QueueRig()
  rig.run('XADD s 1-0 n 1', 'XGROUP CREATE s g 0', 'XGROUP CREATECONSUMER s g a')
  const run: Run = async args => plainOf(rig.reply(args.map(textOf).join(' ')))
  const first = Promise.withResolvers<void>()
  let second: Promise<unknown> = Promise.resolve()
  // The second deletion finds the group managed. Its consumer gets an entry after the first deletion has ended.
  const late: Run = async args => {
    if (args.includes('DELCONSUMER')) {
      await first.promise
      rig.run('XREADGROUP GROUP g b STREAMS s >')
    }
    return run(args)
  }
  const early: Run = args => {
    if (args.includes('DELCONSUMER'))
      second = new Remedies(late, 's', 'g').deleteConsumer('b', false)
    return run(args)
  }
  await new Remedies(early, 's', 'g').deleteConsumer('a', false)
  first.resolve()
  await second
  assert.match(JSON.stringify(rig.ask('XREADGROUP GROUP g other STREAMS s >')), /1-0/)
})

test('an entry that is given back during the deletion of a consumer is delivered', async () => {
  const { rig, remedies } = racing('DELCONSUMER', 'XNACK s g SILENT IDS 1 1-0')
  assert.equal((await remedies.deleteConsumer('idle', false)).madeManaged, true)
  assert.match(JSON.stringify(rig.ask('XREADGROUP GROUP g other STREAMS s >')), /1-0/)
})

test('a setting that is made during the deletion of a consumer stays', async () => {
  const { remedies, setting } = racing('DELCONSUMER', 'XGROUP CFGSET s g LEASE 60000')
  await remedies.deleteConsumer('idle', false)
  assert.equal(setting('lease'), 60_000)
})

test('a claim from one consumer leaves an old entry that another has just taken', async () => {
  const { rig, remedies } = racing('XCLAIM', 'XCLAIM s g other 0 1-0')
  rig.run('XCLAIM s g w 0 1-0 IDLE 60000')
  assert.equal((await remedies.claim('new', { from: 'w' })).done, 1)
  assert.match(JSON.stringify(rig.ask('XPENDING s g - + 9 other')), /1-0/)
})
