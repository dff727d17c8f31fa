// Joins of streams with any history, also with IDs and positions that were set by hand.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JOIN_LEVEL } from '../../../../src/base/level.ts'
import { Stream } from '../../../../src/machine/stream/stream.ts'
import { Prng } from '../../../sim/prng.ts'
import { LoadingShard, type Stored, storedKey } from '../load/loading-shard.ts'
import { snapshotBytes } from '../run.ts'
import { assertSound } from '../soundness.ts'

const { SLOTCAST_JOIN_HISTORIES = '25' } = process.env
const KEYS = ['s', 's', 's', '{s}:later']
const TOP = '18446744073709551615'

function lineOf(random: Prng, now: number): string {
  const pick = (choices: string): string => random.pick(choices.split('|'))
  const near = `${now + 1 - random.below(4)}-${random.below(3)}`
  const id = random.chance(0.85) ? near : pick(`0-0|0-1|5-5|${TOP}-${TOP}|${now}-${TOP}`)
  const [key, group, fields] = [random.pick(KEYS), pick('a|a|b'), pick('n 1|o x|o x|o y')]
  if (random.chance(0.25)) return `XADD s * ${fields}`
  return random.pick([
    `XADD ${key} ${id} ${fields}`,
    `XADD s ${pick('TTL 2|TTL 900|DELAY 2|DELAY 900|EVERY e 100|EVERY f 100|IDMP p i|MAXLEN 2')} * ${fields}`,
    `XGROUP CREATE s ${group} ${pick(`0|$|${id}`)} MKSTREAM`,
    `XGROUP CREATE s ${group} 0 MKSTREAM`,
    `XGROUP CFGSET s ${group} ORDERBY o`,
    `XGROUP CFGSET s ${group} ${pick('ORDERBY n|LEASE 2|MAXDELIVERIES 1|BACKOFF 3 3|FILTER o x|HISTORY 2')}`,
    `XGROUP ${pick(`SETID s ${group} ${id}|DESTROY s ${group}|DELCONSUMER s ${group} c`)}`,
    `XREADGROUP GROUP ${group} c COUNT 2 STREAMS s >`,
    `XREADGROUP GROUP ${group} d${pick('| NOACK| CLAIM 0')} STREAMS s >`,
    `XACK s ${group} ${id}`,
    `XNACK s ${group} ${pick('FAIL|FATAL|SILENT')} IDS 1 ${id}${pick('| FORCE')}`,
    `XCLAIM s ${group} c 0 ${id} FORCE`,
    `XDEL ${key} ${id}`,
    `XTRIM ${key} MAXLEN ${pick('0|1|0 ACKED|1 DELREF')}`,
    `XSETID ${key} ${id}${pick('|| ENTRIESADDED 0| ENTRIESADDED 3')}`,
    `XCFGSET s ${pick('MAXLEN 0 ACKED|MAXLEN -1|MAXLEN 9')}`,
    `slotcast.due ${key} 1000`,
    `DEL ${key}`,
    'XINFO STREAM s FULL',
  ])
}

function play(seed: number, log: string[]): void {
  const random = new Prng(`join-any/${seed}`)
  const [steady, restarted] = [new LoadingShard(JOIN_LEVEL), new LoadingShard(JOIN_LEVEL)]
  const both = [steady, restarted]
  const copies: [string, Stored, number][] = []
  for (const shard of both) shard.begin({ isExclusive: false })
  for (let step = 0; step < 150; step += 1) {
    if (random.chance(0.1)) for (const shard of both) shard.now += 1
    const line = lineOf(random, steady.now)
    const key = line.startsWith('DEL') ? line.slice(4) : random.pick(KEYS)
    if ((line.startsWith('DEL') || random.chance(0.05)) && steady.machine.keyspace.inspect(key))
      copies.push([key, steady.stored(key), step])
    log.push(`${step} at ${steady.now}: ${line}`)
    assert.deepEqual(restarted.run(...line.split(' ')), steady.run(...line.split(' ')))
    if (copies.length === 0 || !random.chance(0.08)) continue
    const [name, old, from] = random.pick(copies.slice(-3))
    const how = random.pick(['join', 'merge'] as const)
    log.push(`${how} ${name} from before ${from}`)
    for (const shard of both) shard.put(storedKey(name, old, how))
    assert.equal(steady.machine.load.state.flaw, '')
    const joined = steady.machine.keyspace.inspect(name)
    if (joined instanceof Stream) assertSound(joined.copy())
    restarted.restart()
    assert.ok(snapshotBytes(steady.machine).equals(snapshotBytes(restarted.machine)), 'they differ')
  }
}

test('after any join a stream is sound, and a replica that restarts stays equal', () => {
  const failures = new Map<string, string[]>()
  for (let seed = 0; seed < Number(SLOTCAST_JOIN_HISTORIES); seed += 1) {
    const log = [`seed ${seed}`]
    try {
      play(seed, log)
    } catch (error) {
      const { message, stack } = error as Error
      const kind = message.replace(/\d+/g, '').slice(0, 80)
      log.push(`${stack}`)
      if (log.length < (failures.get(kind)?.length ?? Infinity)) failures.set(kind, log)
    }
  }
  assert.ok(failures.size === 0, [...failures.values()].flat().join('\n'))
})
