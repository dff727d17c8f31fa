// Scenarios in which features of delivery meet each other, or meet the commands of Redis.

import assert from 'node:assert/strict'
import { entriesOf, fieldOf, itemsOf, msOf, T } from './answers.ts'
import { NOTHING_PENDING } from './basic-scenarios.ts'
import type { Scenario, Stage } from './stage.ts'

const ERR = /^!ERR /

/** Asserts the fields `names` of all entries of `key`, each entry as one text. */
async function holds(s: Stage, key: string, names: string, expected: string[]): Promise<void> {
  const entries = entriesOf(await s.ask(`XRANGE ${key} - +`))
  assert.deepEqual(
    entries.map(({ field }) => names.split(' ').map(field).join(' ')),
    expected,
  )
}

const LEASES: readonly Scenario[] = [
  {
    name: 'an entry that kills its consumers is a dead letter, though nobody reads any more',
    settings: 'LEASE 400 MAXDELIVERIES 2',
    entries: 1,
    async play(s) {
      await s.reach((await s.atOnce(['read a', '1-0'])) + 400)
      const t = await s.atOnce(['read b', '1-0'])
      await s.turns(t + 400, 'XLEN {q}:dead:g', 0, 1)
      await s.is('XACK q g 1-0', 0)
      await holds(s, '{q}:dead:g', '@consumer @deliveries @reason', ['b 2 lease'])
    },
  },
  {
    name: 'a shorter lease holds at once, also for a reader that waits',
    settings: 'LEASE 600000',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'])
      const b = await s.blocked('read b')
      await s.is('XGROUP CFGSET q g LEASE 700', 'OK')
      await b.gets('1-0', t + 700)
    },
  },
  {
    name: 'a longer lease holds at once',
    settings: 'LEASE 300',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'], ['XGROUP CFGSET q g LEASE 1200', 'OK'])
      await s.turns(t + 1200, 'read b', null, '1-0')
    },
  },
  {
    name: 'a lease that ends during a pause fails when the pause is over',
    settings: 'LEASE 200 MAXDELIVERIES 1',
    entries: 2,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0 2-0'], ['XGROUP CFGSET q g PAUSE 1500', 'OK'])
      await s.reach(t + 400)
      await s.before(t + 1500, async () => {
        await s.is('XACK q g 2-0', 1)
      })
      await s.turns(t + 1500, 'XLEN {q}:dead:g', 0, 1)
    },
  },
  {
    name: 'reading its own history counts as a delivery, and renews the lease',
    settings: 'LEASE 1500',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'])
      await s.reach(t + 300)
      let again = 0
      await s.before(t + 1500, async () => {
        again = await s.atOnce(
          ['XREADGROUP GROUP g a STREAMS q 0', [['q', [['1-0', ['n', '1']]]]]],
          ['XPENDING q g - + 10', [['1-0', 'a', 0, 2]]],
        )
      })
      await s.turns(again + 1500, 'read b', null, '1-0')
    },
  },
  {
    name: 'a worker that has lost its lease does not disturb the next one',
    settings: 'LEASE 300',
    entries: 1,
    async play(s) {
      await s.reach((await s.atOnce(['read a', '1-0'])) + 300)
      await s.atOnce(
        ['read b', '1-0'],
        ['XCLAIM q g a 0 1-0 JUSTID OWNED', []],
        ['XNACK q g FATAL IDS 1 1-0 OWNER a', 0],
        ['XCLAIM q g b 0 1-0 JUSTID OWNED', ['1-0']],
        ['XPENDING q g - + 10', [['1-0', 'b', 0, 2]]],
        ['XNACK q g FATAL IDS 1 1-0 OWNER b', 1],
      )
    },
  },
  {
    name: 'the loop of an old worker does not take an entry that waits for its retry',
    settings: 'LEASE 60000 BACKOFF 60000 60000',
    entries: 1,
    async play(s) {
      await s.is('read a', '1-0')
      await s.is('XNACK q g FAIL IDS 1 1-0', 1)
      await s.is('XAUTOCLAIM q g b 1 0 JUSTID', ['0-0', [], []])
      await s.is('XCLAIM q g b 1 1-0 JUSTID', [])
      await s.is('read b CLAIM 0', null)
      await s.is('XCLAIM q g b 0 1-0 JUSTID', ['1-0'])
    },
  },
  {
    name: 'the entries of a deleted consumer are ready at once, and have not failed',
    settings: 'LEASE 60000 MAXDELIVERIES 1 BACKOFF 60000 60000',
    entries: 2,
    async play(s) {
      await s.is('read a', '1-0 2-0')
      const b = await s.blocked('read b')
      await s.is('XGROUP DELCONSUMER q g a', 2)
      await b.gets('1-0 2-0')
      await s.is('XLEN {q}:dead:g', 0)
    },
  },
  {
    name: 'nothing fails while the dead-letter key has another type',
    settings: 'LEASE 300 MAXDELIVERIES 1',
    entries: 1,
    async play(s) {
      await s.is('SET {q}:dead:g text', 'OK')
      const t = await s.atOnce(['read a', '1-0'], ['XNACK q g FATAL IDS 1 1-0', /^!WRONGTYPE /])
      await s.reach(t + 500)
      await s.is('read b', null)
      await s.is('XPENDING q g - + 10', [['1-0', 'a', T, 1]])
      const deleted = await s.atOnce(['DEL {q}:dead:g', 1])
      await s.reach(deleted + 1000)
      await s.atOnce(['read b', null], ['XLEN {q}:dead:g', 1], ['XPENDING q g', NOTHING_PENDING])
    },
  },
  {
    name: 'a redrive keeps fields that look like notes, and passes a group that lags',
    settings: 'LEASE 60000',
    entries: ['@reason mine @notes 1'],
    async play(s) {
      await s.is('XGROUP CREATE q h 0', 'OK')
      await s.is('read a', '1-0')
      await s.is('XNACK q g FATAL IDS 1 1-0', 1)
      await s.is('XGROUP REDRIVE q g', 1)
      const fields = ['@reason', 'mine', '@notes', '1']
      await s.is('XREADGROUP GROUP h x STREAMS q >', [['q', [['1-0', fields]]]])
      await s.is('XGROUP CREATE q late 0', 'OK')
      await s.is('XREADGROUP GROUP late x STREAMS q >', [['q', [['1-0', fields]]]])
      await s.is('XREADGROUP GROUP g a CLAIM 9007199254740991 STREAMS q >', [
        ['q', [[/^\d{13}-0$/, fields, 0, 0]]],
      ])
    },
  },
  {
    name: 'the dead letters of a destroyed group stay',
    settings: 'LEASE 60000',
    entries: 1,
    async play(s) {
      await s.is(
        'XGROUP CFGSET q g DEADLETTER q',
        '!ERR a stream cannot be its own dead-letter stream',
      )
      await s.is('read a', '1-0')
      await s.is('XNACK q g FATAL IDS 1 1-0', 1)
      await s.is('XGROUP DESTROY q g', 1)
      await s.is('XGROUP REDRIVE q g', /^!NOGROUP /)
      await s.is('XLEN {q}:dead:g', 1)
    },
  },
  {
    name: 'XADD acknowledges all of its inputs or none',
    settings: 'LEASE 60000',
    entries: 3,
    async play(s) {
      await s.is('read a COUNT 2', '1-0 2-0')
      await s.is('XADD {q}:out ACK q g 1-0 ACK q g 3-0 * r 1', null)
      await s.is('EXISTS {q}:out', 0)
      const line = 'XADD {q}:out IDMP p 1 ACK q g 1-0 ACK q g 2-0 * r 1'
      await s.is(line, await s.is(line, T))
      await s.is('XPENDING q g', NOTHING_PENDING)
      await s.is('XLEN {q}:out', 1)
    },
  },
  {
    name: 'an XADD that IDMP recognises still acknowledges its input',
    settings: 'LEASE 60000',
    entries: 2,
    async play(s) {
      await s.is('read a', '1-0 2-0')
      const first = await s.is('XADD {q}:out IDMP p 1 ACK q g 1-0 * r 1', T)
      await s.is('XADD {q}:out IDMP p 1 ACK q g 2-0 * r 1', first)
      await s.is('XPENDING q g', NOTHING_PENDING)
      await s.is('XLEN {q}:out', 1)
    },
  },
]

const GATES: readonly Scenario[] = [
  {
    name: 'a deleted entry holds its key while it is pending, and is skipped if it is held',
    settings: 'LEASE 60000 ORDERBY k',
    entries: ['k A', 'k A', 'k A'],
    async play(s) {
      await s.is('read a', '1-0')
      await s.has('XINFO SETTINGS q g', { leased: 1, held: 2, ready: 0 })
      await s.is('XDEL q 1-0 2-0', 2)
      const b = await s.blocked('read b')
      await b.waits()
      await s.is('XACK q g 1-0', 1)
      await b.gets('3-0')
    },
  },
  {
    name: 'after SETID a group comes to its held entries again',
    settings: 'LEASE 60000 ORDERBY k',
    entries: ['k A', 'k A', 'k B'],
    async play(s) {
      await s.is('read a', '1-0 3-0')
      await s.is(
        'XGROUP CFGSET q g ORDERBY n',
        '!ERR ORDERBY can only change while nothing is pending',
      )
      await s.is('XGROUP SETID q g 1-0', 'OK')
      await s.has('XINFO SETTINGS q g', { leased: 2, held: 0 })
      await s.is('XACK q g 1-0 3-0', 2)
      await s.is('read b', '2-0 3-0')
    },
  },
  {
    name: 'lower limits take nothing back',
    settings: 'LEASE 60000 MAXINFLIGHT 3 PREFETCH 2',
    entries: 5,
    async play(s) {
      await s.is('read a', '1-0 2-0')
      await s.is('read b', '3-0')
      await s.is('XGROUP CFGSET q g MAXINFLIGHT 2 MAXDELIVERIES 1', 'OK')
      await s.is('XACK q g 1-0', 1)
      await s.is('read c', null)
      await s.is('XACK q g 2-0', 1)
      await s.is('read c', '4-0')
    },
  },
  {
    name: 'a reader at its prefetch limit does not keep an entry from the reader behind it',
    settings: 'LEASE 60000 PREFETCH 1',
    entries: 1,
    async play(s) {
      await s.is('read a', '1-0')
      const [a, b] = [await s.blocked('read a'), await s.blocked('read b')]
      await s.is('XADD q 2-0 n 2', '2-0')
      await b.gets('2-0')
      await s.is('XADD q 3-0 n 3', '3-0')
      await a.waits()
      await s.is('XACK q g 1-0', 1)
      await a.gets('3-0')
    },
  },
  {
    name: 'a rate and a pause wake a blocked reader',
    settings: 'RATE 1 600',
    entries: 3,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'])
      await (await s.blocked('read a')).gets('2-0', t + 600)
      const paused = await s.atOnce(['XGROUP CFGSET q g PAUSE 900', 'OK'])
      await (await s.blocked('read a')).gets('3-0', paused + 900)
    },
  },
  {
    name: 'a blocked reader goes on behind more entries than one read passes over',
    settings: 'FILTER topic eu.*',
    entries: 0,
    async play(s) {
      await s.atOnce(...Array(2500).fill(['XADD q 1-* topic us.x', T]))
      await s.is('XADD q 2-0 topic eu.x', '2-0')
      await s.is('read a', null)
      await (await s.blocked('read a')).gets('2-0')
    },
  },
  {
    name: 'a silent consumer is forgotten when it has nothing pending',
    settings: 'CONSUMERTTL 500',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'], ['read b', null])
      const named = (name: string) => ['name', name, 'pending', T, 'idle', T, 'inactive', /^-?\d+$/]
      await s.turns(t + 500, 'XINFO CONSUMERS q g', [named('a'), named('b')], [named('a')])
    },
  },
  {
    name: 'RESET makes a group plain again',
    settings: 'LEASE 200 MAXINFLIGHT 1',
    entries: 2,
    async play(s) {
      const t = await s.atOnce(['read a', '1-0'], ['XGROUP CFGSET q g RESET', 'OK'])
      await s.reach(t + 400)
      await s.is('read b', '2-0')
      await s.has('XINFO SETTINGS q g', { managed: 0, lease: 0, maxinflight: 0 })
      await s.is('XCLAIM q g a 0 1-0 JUSTID OWNED', ERR)
    },
  },
]

const ENDS: readonly Scenario[] = [
  {
    name: 'an entry that expires while it is leased may be finished, but does not come again',
    settings: 'LEASE 60000',
    entries: 0,
    async play(s) {
      const t = await s.atOnce(
        ['XADD q TTL 300 1-0 n 1', '1-0'],
        ['XADD q TTL 300 2-0 n 2', '2-0'],
        ['read a', '1-0 2-0'],
      )
      await s.turns(t + 300, 'XLEN q', 2, 0)
      await s.is('XACK q g 1-0', 1)
      await s.is('XNACK q g FAIL IDS 1 2-0', 1)
      await s.is('read b', null)
      await s.is('XPENDING q g', NOTHING_PENDING)
    },
  },
  {
    name: 'the TTL of a delayed entry counts from its arrival, and moves it to the dead letters',
    entries: 0,
    async play(s) {
      await s.is('XCFGSET q DEADLETTER {q}:expired', 'OK')
      const t = await s.atOnce(['XADD q TTL 400 DELAY 500 * n 1', T])
      await s.turns(t + 900, 'XLEN {q}:expired', 0, 1)
      await s.is('XRANGE {q}:expired - +', [
        [T, ['n', '1', '@key', 'q', '@id', T, '@at', T, '@reason', 'expired', '@notes', '4']],
      ])
      await s.is('XLEN q', 0)
    },
  },
  {
    name: 'delayed entries arrive by their times, wake a reader, and keep the order of their key',
    settings: 'LEASE 60000 ORDERBY k',
    entries: 0,
    async play(s) {
      const t = await s.atOnce(
        ['XADD q DELAY 600 * k A n 2', T],
        ['XADD q DELAY 600 * k A n 3', T],
        ['XADD q DELAY 500 * k A n 1', T],
      )
      await (await s.blocked('read a')).gets(T, t + 500)
      await s.reach(t + 600)
      await s.eventually('XLEN q', 3)
      await holds(s, 'q', 'n', ['1', '2', '3'])
      await s.is('read b', null)
    },
  },
  {
    name: 'settings go along with a renamed stream, and delayed entries make the old one again',
    settings: 'LEASE 500',
    entries: 1,
    async play(s) {
      const t = await s.atOnce(
        ['read a', '1-0'],
        ['XADD q DELAY 900 * n 2', T],
        ['RENAME q {q}:new', 'OK'],
      )
      const pending = (consumer: string) => [['1-0', consumer, /^-?\d+$/, 1]]
      await s.turns(t + 500, 'XPENDING {q}:new g - + 10', pending('a'), pending(''))
      await s.turns(t + 900, 'XLEN q', 0, 1)
      await s.is('XINFO GROUPS q', [])
    },
  },
  {
    name: 'a work queue keeps its entries until a group has them, and drops filtered and dead ones',
    entries: ['t x', 't y', 't y'],
    async play(s) {
      await s.is('XGROUP DESTROY q g', 1)
      await s.is('XCFGSET q MAXLEN 0', ERR)
      await s.reach((await s.atOnce(['XCFGSET q MAXLEN 0 ACKED', 'OK'])) + 200)
      await s.is('XLEN q', 3)
      await s.atOnce(
        ['XGROUP CREATE q g 0', 'OK'],
        ['XGROUP CFGSET q g FILTER t y', 'OK'],
        ['read a', '2-0 3-0'],
        ['XLEN q', 2],
        ['XNACK q g FATAL IDS 1 3-0', 1],
        ['XRANGE q - +', [['2-0', ['t', 'y']]]],
      )
    },
  },
  {
    name: 'a standing trim counts what it takes from a group',
    entries: 5,
    async play(s) {
      await s.is('XCFGSET q MAXAGE 1000', '!ERR the IDs of this stream are no times')
      await s.is('XCFGSET q MAXLEN 5', 'OK')
      const id = await s.is('XADD q * n 6', T)
      await holds(s, 'q', 'n', ['2', '3', '4', '5', '6'])
      await s.has('XINFO SETTINGS q', { maxlen: 5, 'trimmed-unread': 1 })
      await s.is('XCFGSET q MAXAGE 300', 'OK')
      await s.reach(msOf(id) + 400)
      await s.eventually('XLEN q', 0)
    },
  },
  {
    name: 'the history of an entry names each consumer',
    settings: 'LEASE 60000 HISTORY 10',
    entries: 1,
    async play(s) {
      const failed = await s.atOnce(['read a', '1-0'], ['XNACK q g FAIL IDS 1 1-0 REASON busy', 1])
      const done = await s.atOnce(['read b', '1-0'], ['XACK q g 1-0', 1])
      const [group] = itemsOf(fieldOf(await s.ask('XINFO ENTRY q 1-0'), 'groups'))
      assert.equal(fieldOf(group, 'state'), 'done')
      assert.deepEqual(fieldOf(group, 'history'), [
        ['a', failed, 'busy'],
        ['b', done, 'acknowledged'],
      ])
    },
  },
]

export const EDGE_SCENARIOS = [...LEASES, ...GATES, ...ENDS]
