// One scenario for each feature of delivery. `stage.ts` explains the notation.

import assert from 'node:assert/strict'
import { entriesOf, fieldOf, itemsOf, msOf, T } from './answers.ts'
import type { Scenario } from './stage.ts'

export const NOTHING_PENDING = [0, null, null, null]
const KEYED = ['k A', 'k A', 'k B']

const FAILING: readonly Scenario[] = [
  {
    name: 'plain groups stay plain',
    entries: 1,
    async play(s) {
      await s.is('read a', '1-0')
      await s.is('XNACK q g FAIL IDS 1 1-0', 1)
      await s.is('read b', null)
      await s.is(
        'XNACK q g FAIL IDS 1 1-0 DELAY 5',
        '!ERR DELAY and REASON need a group with settings',
      )
    },
  },
  {
    name: 'the work of a dead consumer is delivered again',
    settings: 'LEASE 1000',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'], ['read b', null])
      await s.reach(t + 1100)
      await s.atOnce(['read b', '1-0'], ['XPENDING q g - + 10', [['1-0', 'b', 0, 2]]])
    },
  },
  {
    name: 'a last attempt after a lost lease is made alone',
    settings: 'LEASE 300 MAXDELIVERIES 2',
    entries: 3,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0 2-0 3-0'])
      await s.reach(t + 400)
      const last = await s.atOnce(
        ['read b', '1-0'],
        ['read b', null],
        ['XACK q g 1-0', 1],
        ['read b', '2-0'],
        ['read c', '3-0'],
        ['XACK q g 3-0', 1],
      )
      await s.reach(last + 400)
      await s.eventually('XLEN {q}:dead:g', 1)
      await s.is('XPENDING q g', NOTHING_PENDING)
    },
  },
  {
    name: 'a blocked reader is woken by time',
    settings: 'LEASE 1000',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'])
      await (await s.blocked('read b')).gets('1-0', t + 1000)
    },
  },
  {
    name: 'a lease is renewed',
    settings: 'LEASE 1000',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'])
      await s.reach(t + 800)
      const renewed = await s.atOnce(['XCLAIM q g a 0 1-0 JUSTID', ['1-0']])
      await s.turns(renewed + 1000, 'read b', null, '1-0')
      await s.before(renewed + 2000, async () => {
        await s.is('XPENDING q g - + 10', [['1-0', 'b', T, 2]])
      })
    },
  },
  {
    name: 'nacks and leases have one backoff',
    settings: 'LEASE 1000 BACKOFF 500 4000',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'], ['XNACK q g FAIL IDS 1 1-0', 1], ['read a', null])
      await s.reach(t + 650)
      const again = await s.atOnce(['read a', '1-0'])
      await (await s.blocked('read b')).gets('1-0', again + 2000)
    },
  },
  {
    name: 'the consumer chooses a delay',
    settings: 'LEASE 60000',
    entries: 1,
    async play(s) {
      await s.is('read a', '1-0')
      const t = await s.atOnce(
        ['XNACK q g FAIL IDS 1 1-0 DELAY 1000', 1],
        ['XPENDING q g - + 10', [['1-0', '', -1, 1]]],
      )
      await s.turns(t + 1000, 'read a', null, '1-0')
    },
  },
  {
    name: 'giving back does not count',
    settings: 'LEASE 60000 MAXDELIVERIES 1',
    entries: 1,
    async play(s) {
      for (let i = 0; i < 10; i += 1) {
        await s.is('read a', '1-0')
        await s.is('XNACK q g SILENT IDS 1 1-0', 1)
      }
      await s.is('XLEN {q}:dead:g', 0)
    },
  },
  {
    name: 'an entry that fails too often is a dead letter',
    settings: 'LEASE 60000 MAXDELIVERIES 2',
    entries: 1,
    async play(s) {
      const times: number[] = []
      for (let i = 0; i < 2; i += 1) {
        await s.is('read a', '1-0')
        times.push(await s.atOnce(['XNACK q g FAIL IDS 1 1-0 REASON "HTTP 500"', 1]))
      }
      await s.is('read a', null)
      await s.is('XPENDING q g', NOTHING_PENDING)
      const history = times.map(time => `a ${time} HTTP 500`).join('\n')
      const notes = `@key q @group g @id 1-0 @consumer a @deliveries 2 @at ${times[1]}`.split(' ')
      await s.is('XRANGE {q}:dead:g - +', [
        [T, ['n', '1', ...notes, '@reason', 'HTTP 500', '@history', history, '@notes', '8']],
      ])
    },
  },
  {
    name: 'a rejected entry is a dead letter at once',
    settings: 'LEASE 60000',
    entries: 1,
    async play(s) {
      await s.is('read a', '1-0')
      await s.is('XNACK q g FATAL IDS 1 1-0', 1)
      const dead = entriesOf(await s.ask('XRANGE {q}:dead:g - +'))
      assert.deepEqual(
        dead.map(({ field }) => field('@reason')),
        ['rejected'],
      )
    },
  },
  {
    name: 'a redrive reaches one group',
    settings: 'LEASE 60000',
    entries: 1,
    async play(s) {
      await s.is('XGROUP CREATE q h 0', 'OK')
      await s.is('read a', '1-0')
      await s.is('XREADGROUP GROUP h x STREAMS q >', [['q', [['1-0', ['n', '1']]]]])
      await s.is('XACK q h 1-0', 1)
      await s.is('XNACK q g FATAL IDS 1 1-0', 1)
      await s.is('XGROUP REDRIVE q g', 1)
      await s.is('XGROUP REDRIVE q g', 0)
      await s.is('XREADGROUP GROUP h x STREAMS q >', null)
      await s.is('XREADGROUP GROUP g a STREAMS q >', [['q', [[/^\d{13}-0$/, ['n', '1']]]]])
      assert.equal(fieldOf(itemsOf(await s.ask('XINFO GROUPS q'))[1], 'lag'), 0)
    },
  },
  {
    name: 'late acknowledgements count, and the first wins',
    settings: 'LEASE 1000',
    entries: 1,
    async play(s) {
      await s.reach((await s.atOnce(['read a', '1-0'])) + 1100)
      await s.is('XACK q g 1-0', 1)
      await s.is('read b', null)
      await s.is('XADD q 2-0 n 2', '2-0')
      await s.reach((await s.atOnce(['read a', '2-0'])) + 1100)
      await s.is('read b', '2-0')
      await s.is('XACK q g 2-0', 1)
      await s.is('XACK q g 2-0', 0)
    },
  },
  {
    name: 'two consumers of one entry leave one result',
    settings: 'LEASE 1000',
    entries: 1,
    async play(s) {
      await s.reach((await s.atOnce(['read a', '1-0'])) + 1100)
      await s.is('read b', '1-0')
      await s.is('XADD {q}:out ACK q g 1-0 * r 1', T)
      await s.is('XADD {q}:out ACK q g 1-0 * r 1', null)
      await s.is('XLEN {q}:out', 1)
      await s.is('XPENDING q g', NOTHING_PENDING)
    },
  },
]

const GATES: readonly Scenario[] = [
  {
    name: 'entries of one key are delivered one after the other',
    settings: 'LEASE 60000 ORDERBY k',
    entries: KEYED,
    async play(s) {
      await s.is('read a', '1-0 3-0')
      await s.is('read b', null)
      await s.is('XACK q g 3-0', 1)
      await s.is('read b', null)
      await s.is('XACK q g 1-0', 1)
      await s.is('read b', '2-0')
    },
  },
  {
    name: 'a failing entry holds back only its key',
    settings: 'LEASE 60000 ORDERBY k',
    entries: KEYED,
    async play(s) {
      await s.is('read a', '1-0 3-0')
      await s.is('XNACK q g FAIL IDS 1 1-0 DELAY 60000', 1)
      await s.is('XADD q 4-0 k C', '4-0')
      await s.is('read b', '4-0')
      await s.is('XNACK q g FATAL IDS 1 1-0', 1)
      await s.is('read b', '2-0')
    },
  },
  {
    name: 'an acknowledgement makes room in flight',
    settings: 'LEASE 60000 MAXINFLIGHT 1',
    entries: 2,
    async play(s) {
      await s.is('read a', '1-0')
      const b = await s.blocked('read b')
      await b.waits()
      await s.is('XACK q g 1-0', 1)
      await b.gets('2-0')
    },
  },
  {
    name: 'a rate allows a burst, and then one entry at a time',
    settings: 'RATE 2 1000',
    entries: 5,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0 2-0'], ['read a', null])
      await s.before(t + 1000, () => s.turns(t + 500, 'read a', null, '3-0'))
    },
  },
  {
    name: 'the end of a pause wakes a reader',
    settings: 'PAUSE -1',
    entries: 1,
    async play(s) {
      await s.is('read a', null)
      const b = await s.blocked('read b')
      await b.waits()
      await s.is('XGROUP CFGSET q g PAUSE 0', 'OK')
      await b.gets('1-0')
    },
  },
  {
    name: 'entries that a filter passes over are done',
    settings: 'FILTER topic eu.*',
    entries: ['topic us.x', 'topic eu.x'],
    async play(s) {
      await s.is('read a', '2-0')
      const [group] = itemsOf(await s.ask('XINFO GROUPS q'))
      assert.deepEqual([fieldOf(group, 'pending'), fieldOf(group, 'lag')], [1, 0])
    },
  },
]

const ENDS: readonly Scenario[] = [
  {
    name: 'a delayed entry arrives, unless it is deleted',
    entries: 0,
    async play(s) {
      const t = await s.atOnce(
        ['XADD q DELAY 1000 * n 1', T],
        ['XLEN q', 0],
        ['XRANGE {q}:later - +', [[T, ['n', '1', '@key', 'q', '@at', T, '@notes', '2']]]],
      )
      await s.turns(t + 1000, 'XREADGROUP GROUP g a STREAMS q >', null, [['q', [[T, ['n', '1']]]]])
      await s.is('XLEN {q}:later', 0)
      const id = await s.is('XADD q DELAY 1000 * n 2', T)
      await s.before(msOf(id) + 1000, async () => {
        await s.is(`XDEL {q}:later ${id}`, 1)
      })
      await s.reach(msOf(id) + 1200)
      await s.is('XLEN q', 1)
    },
  },
  {
    name: 'an entry ends with its TTL',
    entries: 0,
    async play(s) {
      const t = await s.atOnce(['XADD q TTL 500 1-0 n 1', '1-0'])
      await s.turns(t + 500, 'XLEN q', 1, 0)
      await s.is('read a', null)
    },
  },
  {
    name: 'a recurring entry comes until its rule is replaced',
    entries: 0,
    async play(s) {
      const id = await s.is('XADD q EVERY tick 1000 * n 1', T)
      await s.is('XADD q EVERY tick 1000 * n 1', id)
      await s.is('XLEN {q}:later', 1)
      await s.before(msOf(id) + 4000, async () => {
        for (let n = 1; n <= 3; n += 1)
          await s.before(msOf(id) + (n + 1) * 1000, () =>
            s.turns(msOf(id) + n * 1000, 'XLEN q', n - 1, n),
          )
        assert.notEqual(await s.is('XADD q EVERY tick 60000 * n 1', T), id)
      })
      await s.is('XLEN {q}:later', 1)
      await s.reach(msOf(id) + 4200)
      await s.is('XLEN q', 3)
    },
  },
  {
    name: 'a work queue deletes what all groups have finished',
    entries: 1,
    async play(s) {
      await s.is('XGROUP CREATE q h 0', 'OK')
      await s.is('XCFGSET q MAXLEN 0 ACKED', 'OK')
      await s.is('read a', '1-0')
      await s.is('XREADGROUP GROUP h x STREAMS q >', [['q', [['1-0', ['n', '1']]]]])
      await s.is('XACK q g 1-0', 1)
      await s.is('XLEN q', 1)
      await s.atOnce(['XACK q h 1-0', 1], ['XLEN q', 0])
    },
  },
]

export const BASIC_SCENARIOS = [...FAILING, ...GATES, ...ENDS]
