// What a node has accepted is restored whole into an equal one, also if it was full.
//
// Filling a node takes long, so only the full run does that.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { type ClusterOptions, LocalCluster } from '../chaos/cluster.ts'
import { Connection, listOf, Refused } from '../chaos/connection.ts'
import { withSmallDisk } from '../chaos/small-disk.ts'
import { keysOf } from '../compat/migrate/every-type.ts'
import { Prng } from '../sim/prng.ts'
import { WITHIN_MS } from '../support/backup/asking.ts'
import { jsonOf } from '../support/backup/command-line.ts'
import { contentsOf, DAY_MS, LATE } from '../support/backup/samples.ts'
import { fullTest, IS_FULL } from '../support/full.ts'
import { Rig } from './backup/rig.ts'

const { SLOTCAST_SEED = '1' } = process.env
const MIB = 1024 * 1024
const SMALL = { nodes: 1, noSlots: true, settings: { limits: { memory_bytes_max: '64MiB' } } }
const USUAL = { nodes: 1, noSlots: true, node: { memory_bytes: '384MiB' } }

/** The commands that add element `n` to `key`. */
const KINDS: Record<string, (key: string, n: number, text: string) => string[]> = {
  streams: (key, n, text) => [`XADD ${key}:${n >> 5} * v ${text}`],
  groups: (key, n, text) => [
    `XGROUP CREATE ${key} g${n % 3} 0 MKSTREAM`,
    `XGROUP CFGSET ${key} g0 LEASE ${DAY_MS} ORDERBY order`,
    `XADD ${key} * v ${text} order ${n % 50}`,
    `XREADGROUP GROUP g${n % 3} c COUNT 1 STREAMS ${key} >`,
    `XADD ${key} AT ${LATE} * v ${text}`,
  ],
  delayed: (key, _, text) => [`XADD ${key} AT ${LATE} * v ${text}`],
  strings: (key, n, text) => [`APPEND ${key}:${n >> 4} ${text}`],
  lists: (key, n, text) => [`RPUSH ${key} ${n} ${text}`, `PEXPIREAT ${key} ${LATE}`],
  hashes: (key, n, text) => [
    `HSET ${key} ${n} ${text}`,
    `HPEXPIREAT ${key} ${LATE} FIELDS 1 ${n - (n % 9)}`,
  ],
  sets: (key, n, text) => [`SADD ${key} ${n}${text}`],
  'sorted sets': (key, n, text) => [`ZADD ${key} ${n % 99 === 0 ? '-inf' : n / 7} ${n}${text}`],
}

async function fillUp({ cluster }: Rig, names: readonly string[], random: Prng): Promise<void> {
  const connection = await Connection.open(cluster.respPort(1))
  const kinds = names.map(name => ({
    name,
    keys: random.pick([1, 1, 4]),
    text: 'x'.repeat(random.pick([2_000, 7_000, 20_000])),
  }))
  // Entries move to disk, so after as many bytes as the memory has, a list takes what is left.
  const ballast = { name: 'lists', keys: 1, text: 'x'.repeat(20_000) }
  for (let n = 0, bytes = 0, isFull = false; !isFull;) {
    const { name, keys, text } = bytes < 64 * MIB ? random.pick(kinds) : ballast
    const key = `${name.replace(' ', '-')}${random.below(keys)}`
    for (const end = n + 8; n < end; n += 1)
      for (const line of KINDS[name]?.(key, n, name === 'streams' ? text.slice(0, 7_000) : text) ??
        []) {
        const reply = await connection.ask(line.split(' '), WITHIN_MS)
        bytes += line.length
        isFull ||= reply instanceof Refused && reply.word === 'OOM'
      }
  }
  connection.close()
}

/** A hash for each key. Streams are read in pages, since one reply holds too little. */
async function digestsOf({ ask }: Rig): Promise<Record<string, string>> {
  const digests: Record<string, string> = {}
  for (const key of await keysOf(ask)) {
    const hash = createHash('sha1')
    if ((await ask('TYPE', key)) !== 'stream')
      hash.update(JSON.stringify(await contentsOf(ask, [key])))
    else {
      hash.update(JSON.stringify(await ask('XINFO', 'GROUPS', key)))
      for (let from = '-'; from !== '';) {
        const page = listOf(await ask('XRANGE', key, from, '+', 'COUNT', 100))
        hash.update(JSON.stringify(page))
        from = page.length < 100 ? '' : `(${listOf(page.at(-1))[0]}`
      }
    }
    digests[key] = hash.digest('hex')
  }
  return digests
}

function isRestoredWhole(options: ClusterOptions, fill: (rig: Rig) => Promise<void>) {
  return LocalCluster.run(options, async first => {
    const source = await Rig.emptied(first)
    await fill(source)
    await source.backUp()
    const digests = await digestsOf(source)
    await LocalCluster.run(options, async second => {
      const target = await Rig.emptied(second)
      const { loaded, complete } = await jsonOf('restore', source.store, ...target.address)
      assert.deepEqual([loaded, complete], [Object.keys(digests).length, true])
      assert.deepEqual(await digestsOf(target), digests)
    })
  })
}

fullTest('entries that can go to disk do not count as memory', () =>
  isRestoredWhole(USUAL, async ({ ask }) => {
    const add = "for i = 1, 20 do redis.call('XADD', KEYS[1], '*', 'v', ARGV[1]) end"
    for (let round = 0; round < 30; round += 1)
      for (let n = 0; n < 100; n += 1) await ask('EVAL', add, 1, `s${n}`, 'x'.repeat(4_000))
  }),
)

const NAMES = Object.keys(KINDS)
const MIXES = [NAMES, NAMES, ...NAMES.map(name => [name])]
for (const [i, names] of MIXES.entries())
  fullTest(
    `a node that is full of ${names.length > 1 ? `mix ${i}` : names} is restored whole`,
    () => isRestoredWhole(SMALL, rig => fillUp(rig, names, new Prng(`${SLOTCAST_SEED}/${i}`))),
  )

test('the keys for which a target has too little disk space are left out', t =>
  withSmallDisk(t, 64, (_, directory) =>
    LocalCluster.run(USUAL, first =>
      LocalCluster.run({ ...USUAL, dataDirs: { 1: `${directory}/n1` } }, async second => {
        const [source, target] = [await Rig.emptied(first), await Rig.emptied(second)]
        for (const key of ['a', 'b', 'c']) await source.lines(`SETRANGE ${key} ${12 * MIB} x`)
        await source.lines('SET small v')
        await source.backUp()
        const causes = Object.values(await source.incomplete(target))
        assert.match(`${causes[0]}`, /n1 needs [.\d]+ MiB of disk space/)
        assert.equal(await target.ask('DBSIZE'), 4 - causes.length)
      }),
    ),
  ))

/** Lua that adds element `n`. Such data fills the heap before `maxmemory`. */
const TINY = {
  'delayed jobs with ids': `redis.call('XADD', 'q', 'AT', '${LATE}', '*', 'data', n) redis.call('SET', '{q}:id:' .. n, n, 'PXAT', '${LATE}')`,
  'tiny streams with groups':
    "redis.call('XADD', n, '*', 'v', n) redis.call('XGROUP', 'CREATE', n, 'g', 0) redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', n, '>')",
  'tiny collections':
    "redis.call('RPUSH', 'l' .. n, n) redis.call('SADD', 's' .. n, n) redis.call('HSET', 'h' .. n, n, n) redis.call('ZADD', 'z' .. n, n, n)",
}
for (const [name, add] of IS_FULL ? Object.entries(TINY) : [])
  test(`a node that is full of ${name} is restored with all keys`, () => {
    const options = { ...USUAL, node: { memory_bytes: '256MiB' } }
    return LocalCluster.run(options, async first => {
      const source = await Rig.emptied(first)
      const connection = await Connection.open(first.respPort(1))
      const script = `for n = ARGV[1] + 1, ARGV[1] + 200 do ${add} end`
      let reply = null
      for (let n = 0; reply === null; n += 200)
        reply = await connection.ask(['EVAL', script, 0, n], WITHIN_MS)
      connection.close()
      assert.equal(reply.word, 'OOM')
      await source.backUp()
      await LocalCluster.run(options, async second => {
        const target = await Rig.emptied(second)
        assert.equal((await jsonOf('restore', source.store, ...target.address)).complete, true)
        assert.equal(await target.ask('DBSIZE'), await source.ask('DBSIZE'))
      })
    })
  })
