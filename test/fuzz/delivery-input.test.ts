// Forged dumps of streams with settings, and extreme words in each option, are refused or do no harm.
//
// Afterwards the stream is used and its alarms ring. Nothing may throw or ring for ever, no key of another slot may
// appear, and replicas must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32c } from '../../src/base/crc32c.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { Wait } from '../../src/base/wait.ts'
import { Prng } from '../sim/prng.ts'
import { deliveredOf, itemsOf, wordsOf } from '../support/delivery/answers.ts'
import { Followers } from '../support/delivery/followers.ts'
import { Leader, shown } from '../support/delivery/leader.ts'
import { IS_FULL } from '../support/full.ts'
import { recordsOf } from '../unit/machine/run.ts'
import { wire } from '../unit/machine/shard.ts'
import { assertSound } from '../unit/machine/soundness.ts'

/** One in so many changes is tried. */
const { SLOTCAST_FORGERY_STRIDE = IS_FULL ? '12' : '48', SLOTCAST_SEED = '1' } = process.env
const CHECKSUM_BYTES = 4

/** Leaves something in each part of the state. Each command succeeds. */
const MAKING = [
  'XGROUP CREATE q g 0 MKSTREAM',
  'XGROUP CREATE q h 0',
  'XGROUP CFGSET q g LEASE 100 MAXDELIVERIES 3 BACKOFF 10 40 ORDERBY k DEADLETTER {q}:dead HISTORY 2',
  'XGROUP CFGSET q g FILTER k [A-D] MAXINFLIGHT 9 PREFETCH 8 RATE 9 50 CONSUMERTTL 500',
  ...['A', 'A', 'B', 'B', 'C', 'D', 'A'].map((key, i) => `XADD q TTL 900 ${i + 1}-0 k ${key}`),
  'XREADGROUP GROUP g a STREAMS q >',
  'XNACK q g FAIL IDS 1 1-0 DELAY 30 REASON why OWNER a',
  'XNACK q g FATAL IDS 1 5-0',
  'XCLAIM q g a 0 6-0 JUSTID OWNED',
  'XADD q ACK q g 3-0 * k E',
  'XGROUP REDRIVE q g COUNT 1',
  'XCFGSET q MAXLEN 8 MAXAGE 5000 MAXBYTES 9000 ACKED DEADLETTER {q}:expired',
  'XGROUP CFGSET q h PAUSE 20',
  'XADD q TTL 50 DELAY 20 * k A',
  'XADD q AT 1700000000500 * k B',
  'XADD q EVERY often 400 FIRST 1700000000100 * k C',
  'XADD q EVERY cron "* * * * * Asia/Tokyo" * k D',
]

const EXTREMES = [
  ...'0 -1 1 4294967296 3153600000000 281474976710656 9007199254740991 9223372036854775807'.split(
    ' ',
  ),
  ...['', 'q', '{q}:later', '{q}:dead', '0 0 30 2 *', '18446744073709551615-18446744073709551615'],
]

function followed(): { leader: Leader; followers: Followers } {
  const leader = new Leader()
  const followers = new Followers(leader, new Prng('input'), 0)
  leader.onEntry = (entry, outcomes) => followers.follow(entry, outcomes)
  return { leader, followers }
}

function work(leader: Leader, group: string, ending: string): void {
  const answer = leader.run(`XREADGROUP GROUP ${group} b CLAIM 60 STREAMS q >`)
  for (const { id } of typeof answer === 'string' ? [] : deliveredOf(answer)) {
    leader.run(`XINFO ENTRY q ${id}`)
    leader.run(ending.replace('#', `q ${group}`).replace('#', id))
  }
  leader.run(`XINFO SETTINGS q ${group}`)
}

function use({ leader, followers }: ReturnType<typeof followed>): void {
  followers.restore()
  const endings = ['XNACK # FAIL IDS 1 #', 'XCLAIM # c 0 #', 'XNACK # FATAL IDS 1 #', 'XACK # #']
  for (const [i, ending] of endings.entries()) {
    for (const group of ['g', 'h']) work(leader, group, ending)
    leader.run(i === 1 ? 'XGROUP DELCONSUMER q g a' : 'XGROUP REDRIVE q g')
    leader.now += 40 * 12 ** i
    leader.ring()
  }
  followers.restore()
  for (const key of itemsOf(leader.run('KEYS *')))
    assert.equal(slotOfKey(String(key)), slotOfKey('q'), `the slot of ${key}`)
  for (const { value } of recordsOf(leader.machine.keyspace)) assertSound(value)
}

function naming(what: string, run: () => void): void {
  try {
    run()
  } catch (cause) {
    throw new Error(what, { cause })
  }
}

function* forgeries(dump: Buffer): Generator<[string, Buffer]> {
  const random = new Prng(SLOTCAST_SEED)
  const end = dump.length - CHECKSUM_BYTES
  for (const [at, byte] of dump.subarray(0, end).entries())
    for (const forged of new Set([
      0,
      0x7f,
      0xff,
      byte ^ 1,
      byte ^ 2,
      byte ^ 0x80,
      (byte + 1) & 0xff,
    ])) {
      if (forged === byte || random.below(Number(SLOTCAST_FORGERY_STRIDE)) > 0) continue
      const bytes = Buffer.from(dump)
      bytes[at] = forged
      bytes.writeUInt32LE(crc32c(bytes.subarray(0, end)), end)
      yield [`byte ${at} is ${forged} for ${byte}`, bytes]
    }
}

for (const key of ['q', '{q}:later'])
  test(`a forged dump of ${key} is refused or harmless`, () => {
    const source = new Leader()
    for (const line of MAKING) assert.doesNotMatch(String(source.run(line)), /^!/, line)
    const dump = source.outcome(`DUMP ${key}`)
    assert.ok(!(dump instanceof Wait) && dump.kind === 'bulk')
    const answers = new Set<unknown>()
    for (const [what, bytes] of forgeries(Buffer.from(dump.bytes)))
      naming(what, () => {
        const replicas = followed()
        const answer = shown(replicas.leader.apply([wire(['RESTORE', key, 0, bytes])])[0])
        answers.add(answer)
        if (answer === 'OK') use(replicas)
      })
    assert.ok(answers.has('OK') && answers.has('!ERR Bad data format'))
  })

test('an extreme word in any place of any option is refused or harmless', () => {
  const random = new Prng(SLOTCAST_SEED)
  for (const [i, line] of MAKING.entries()) {
    const words = wordsOf(line)
    for (const [at, word] of words.entries()) {
      const isKey = word === 'q' || word.startsWith('{q}')
      if (at < 3 || /^[A-Z]{2,}$/.test(word)) continue
      for (const extreme of EXTREMES) {
        // The broker refuses keys of other slots.
        if (isKey && !extreme.includes('q')) continue
        if (random.below(Number(SLOTCAST_FORGERY_STRIDE)) > 2) continue
        const changed = words
          .with(at, extreme)
          .map(one => `"${one}"`)
          .join(' ')
        naming(changed, () => {
          const replicas = followed()
          for (const one of MAKING.with(i, changed)) replicas.leader.run(one)
          use(replicas)
        })
      }
    }
  }
})
