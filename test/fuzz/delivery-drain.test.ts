// A worker that acknowledges everything gets its group to the end of the stream, after any earlier commands.
//
// The model leaves out commands such as SETID, XCLAIM with FORCE and trims with DELREF. Here they may leave no entry
// held for ever, and none in a work queue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareIds } from '../../src/machine/stream/stream-id.ts'
import { Prng } from '../sim/prng.ts'
import { deliveredOf, fieldOf, itemsOf, mapOf } from '../support/delivery/answers.ts'
import { Leader } from '../support/delivery/leader.ts'
import { IS_FULL } from '../support/full.ts'
import { sample } from '../support/sample.ts'
import { wire } from '../unit/machine/shard.ts'
import { filled, writes } from './arguments.ts'

const { SLOTCAST_DRAINS = IS_FULL ? '150' : '20', SLOTCAST_SEED = '1' } = process.env
const STEPS = 150
/** Longer than any backoff. */
const WAIT_MS = 61_000

/** On the stream `s`, and without recurring entries, which never end. */
const COMMANDS = sample(writes, { seed: Number(SLOTCAST_SEED), numRuns: 6000 }).filter(
  words => /^x/.test(words[0] ?? '') && words.includes('s') && !words.includes('EVERY'),
)

function drain(leader: Leader, group: string): void {
  leader.run(`XGROUP CFGSET s ${group} PAUSE 0 RATE 0 0 LEASE 5`)
  for (let quiet = 0, rounds = 0; quiet < 2; rounds += 1) {
    assert.ok(rounds < 10 * STEPS, 'the work ends')
    const ids = deliveredOf(leader.run(`XREADGROUP GROUP ${group} last STREAMS s >`)).map(
      ({ id }) => id,
    )
    quiet = ids.length > 0 ? 0 : quiet + 1
    if (ids.length > 0) leader.run(`XACK s ${group} ${ids.join(' ')}`)
    else leader.passUntil(leader.now + WAIT_MS)
  }
}

/** A group that is past the last ID would never get the next entries, and so could not drain them. */
function rewindGroups(leader: Leader): void {
  const { groups, lastId } = leader.machine.keyspace.inspect('s')
  for (const [name, group] of [...groups])
    if (compareIds(group.lastId, lastId) > 0) leader.run(`XGROUP SETID s ${name} $`)
}

function check(random: Prng, said: string[]): void {
  const leader = new Leader()
  leader.now = 1000
  for (const group of ['g', 'h']) {
    leader.run(`XGROUP CREATE s ${group} 0 MKSTREAM`)
    leader.run(`XGROUP CFGSET s ${group} ORDERBY f`)
  }
  leader.run('XCFGSET s MAXLEN 0 ACKED')
  for (let step = 0; step < STEPS; step += 1) {
    const words = filled(leader.machine, random.pick(COMMANDS), leader.now)
    said.push(`${leader.now} ${words.join(' ').slice(0, 120)}`)
    leader.apply([wire(words)])
    if (words[0] === 'xsetid') rewindGroups(leader)
    if (random.chance(0.3)) leader.passUntil(leader.now + random.below(8))
  }
  leader.passUntil(leader.now + WAIT_MS)
  const groups = itemsOf(leader.run('XINFO GROUPS s')).map(group => String(fieldOf(group, 'name')))
  for (const group of groups) drain(leader, group)
  for (const group of groups) {
    const {
      ready,
      waiting,
      leased,
      held,
      'oldest-ms': oldest,
    } = mapOf(leader.run(`XINFO SETTINGS s ${group}`))
    assert.deepEqual(
      [ready, waiting, leased, held, oldest],
      [0, 0, 0, 0, -1],
      `what ${group} has left`,
    )
  }
  const { maxlen } = mapOf(leader.run('XINFO SETTINGS s'))
  if (groups.length > 0 && Number(maxlen) >= 0)
    assert.ok(Number(leader.run('XLEN s')) <= Number(maxlen), 'the standing trim holds')
}

test(`a group can be drained after any commands, ${SLOTCAST_DRAINS} times`, () => {
  for (let run = 0; run < Number(SLOTCAST_DRAINS); run += 1) {
    const said: string[] = []
    try {
      check(new Prng(`${SLOTCAST_SEED}/${run}`), said)
    } catch (cause) {
      throw new Error(`run ${run}:\n${said.join('\n')}`, { cause })
    }
  }
})

test('a work queue keeps an entry that XSETID has put behind its group, until the group reads it', () => {
  const leader = new Leader()
  leader.run('XGROUP CREATE s g 9-0 MKSTREAM')
  leader.run('XCFGSET s MAXLEN 0 ACKED')
  leader.run('XSETID s 1-0')
  leader.run('XADD s 2-0 f v')
  drain(leader, 'g')
  assert.equal(Number(leader.run('XLEN s')), 1)
  leader.run('XGROUP SETID s g 0')
  drain(leader, 'g')
  assert.equal(Number(leader.run('XLEN s')), 0)
})
