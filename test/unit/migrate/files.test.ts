// What the check of RDB files counts and refuses.

import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { mock, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { Refused } from '../../../src/base/errors.ts'
import { LEVELS } from '../../../src/base/level.ts'
import { slotOfKey } from '../../../src/base/slot.ts'
import { readZipmap } from '../../../src/machine/encoding/rdb/packs.ts'
import { Prng } from '../../../src/machine/prng.ts'
import { loadFile } from '../../../src/migrate/import/load-file.ts'
import { RepeatedKeys } from '../../../src/migrate/import/repeated-keys.ts'
import { surveyFiles } from '../../../src/migrate/import/survey.ts'
import { TrialLoad } from '../../../src/migrate/import/trial-load.ts'
import { Inventory } from '../../../src/migrate/inventory.ts'
import { Libraries } from '../../../src/migrate/libraries.ts'
import { RdbFile } from '../../../src/migrate/rdb/file.ts'
import { Selection, type SelectionFlags } from '../../../src/migrate/selection.ts'
import {
  GOLDEN_RDB,
  type Piece,
  rdbFile,
  rdbLength,
  Scratch,
  strings,
  withChecksum,
} from '../../support/rdb-files.ts'
import { Runner } from '../machine/run.ts'

const FUZZ_ROUNDS = Number(process.env['SLOTCAST_RDB_ROUNDS'] ?? 40)
const NOW = 1_800_000_000_000
const MIB = 1024 * 1024
const scratch = new Scratch()
const golden = (name: string): Buffer => readFileSync(join(GOLDEN_RDB, name))
const names = (count: number, prefix = 'k'): string[] =>
  Array.from({ length: count }, (_, i) => prefix + i)

/** A string is a path. Files get the names 0.rdb, 1.rdb and so on. */
async function survey(
  inputs: readonly (Buffer | string)[],
  flags: SelectionFlags = {},
  hasSlots = false,
): Promise<Inventory> {
  const files = inputs.map((input, i) =>
    RdbFile.open(typeof input === 'string' ? input : scratch.write(`${i}.rdb`, input)),
  )
  try {
    return await surveyFiles(files, { selection: new Selection(flags), hasSlots, now: NOW })
  } finally {
    for (const file of files) file.close()
  }
}

function refused(inputs: readonly (Buffer | string)[], message: RegExp): Promise<void> {
  return assert.rejects(survey(inputs), { name: 'Refused', message })
}

function refusals({ refusals: all }: Inventory): string[] {
  return all.map(({ text, keys }) => `${text.replaceAll(`${scratch.path}/`, '')}: ${keys}`)
}

function expiry(opcode: 0xfc | 0xfd, time: number): Piece {
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64LE(BigInt(time))
  return [opcode, bytes.subarray(0, opcode === 0xfc ? 8 : 4)]
}

/** The ID of the type ReJSON-RL. */
const MODULE = Buffer.from('8145e25238df912c03', 'hex')
const MODULE_ITEMS: Piece = [1, 5, 2, 7, 3, Buffer.alloc(4), 4, Buffer.alloc(8), 5, 'text', 0]

test('every opcode is read, and an expiry belongs to the next key only', async () => {
  const inventory = await survey([
    rdbFile(
      [
        [0xfa, 'ctime', `${NOW / 1000 - 3 * 86_400}`, 0xfa, 'lua', 'return 1'],
        [0xf7, MODULE, 2, 1, MODULE_ITEMS],
        [0xf5, '#!lua name=one\n'],
        [0xfe, 2, 0xfb, 6, 4, 0xf4, rdbLength(16_383), 1, 0],
        [expiry(0xfd, NOW / 1000), strings(['past in seconds', 'lasting'])],
        [expiry(0xfd, NOW / 1000 + 1), 0xf8, rdbLength(2 ** 40), strings(['future in seconds'])],
        [expiry(0xfc, NOW), 0xf9, 200, 0xf3, 1, Buffer.alloc(4), MODULE_ITEMS, strings(['past'])],
        [expiry(0xfc, 0), strings(['in 1970'])],
        [expiry(0xfc, NOW + 1), 0xf3, 1, Buffer.alloc(4), MODULE_ITEMS, strings(['future'])],
      ],
      'REDIS0015',
    ),
  ])
  const { keys, expired, scripts, libraries, databases, warnings } = inventory
  assert.deepEqual([keys, expired, scripts, libraries, [...databases]], [3, 3, 1, 1, [[2, 3]]])
  assert.match(
    [...warnings].join('\n'),
    /module ReJSON-RL .*\n.*attached data.*\n.*saved 3 days ago$/,
  )
})

test('the checksum is checked across many reads, unless it is 0 or the version has none', async () => {
  const file = rdbFile(names(30).map(key => [0, key, 'x'.repeat(30_000)]))
  assert.equal((await survey([file])).keys, 30)
  file[400_000] = 0
  await refused(
    [file],
    new RegExp(`0.rdb, offset ${file.length - 8}, after the key k29: the checksum is wrong`),
  )
  const unchecked = await survey([file.fill(0, file.length - 8)])
  assert.match(`${[...unchecked.warnings]}`, /has no checksum/)
  assert.equal((await survey([rdbFile(strings(['a']), 'REDIS0004').subarray(0, -8)])).keys, 1)
})

test('a newer version is read until it has something unknown', async () => {
  for (const header of ['REDIS0099', 'VALKEY081']) {
    assert.equal((await survey([rdbFile(strings(['a']), header)])).keys, 1)
    await refused(
      [rdbFile([strings(['a']), 99, 'b', 'c'], header)],
      new RegExp(
        `offset 18, after the key a: the type or opcode 99 before b is unknown. ${header} is newer`,
      ),
    )
  }
  await refused([rdbFile([0xf3, 'job'], 'VALKEY080')], /was importing slots/)
})

test('a file that is cut anywhere is refused, with the offset and the key', async () => {
  const file = golden('redis-8.8.rdb')
  for (let length = 9; length < file.length; length += 37)
    await refused(
      [file.subarray(0, length)],
      /0\.rdb, offset \d+, (before the first|in the|after the) key/,
    )
  await refused(
    [rdbFile([1, 'jobs', 2, 'a', 'long element']).subarray(0, -12)],
    /offset 19, in the key jobs: .*too early/,
  )
})

test('a value that a node would not take is refused, though the checksum is right', async () => {
  await refused(
    [rdbFile([2, 'twice', 2, 'a', 'a'])],
    /in the key twice: an element is invalid or repeated/,
  )
  await refused([rdbFile([1, 'hollow', 0])], /in the key hollow: the value is empty/)
})

test('what cannot be migrated is refused with its count and first ten keys, until flags leave it out', async () => {
  const long = 'n'.repeat(64 * 1024 + 1)
  const file = rdbFile([
    names(12, 'json').map(key => [7, key, MODULE, MODULE_ITEMS]),
    [1, 'huge', 2, rdbLength(16 * MIB + 1), Buffer.alloc(16 * MIB + 1), 'small'],
    strings([long, 'fine']),
    [0xfe, 3, strings(['three']), 0xfe, 16, strings(['sixteen'])],
  ])
  const path = scratch.write('mixed.rdb', file)
  assert.deepEqual(refusals(await survey([path], {}, true)), [
    `12 keys have the type ReJSON-RL, which Slotcast lacks: ${names(10, 'json')}`,
    '1 key has a string or an element above the limit of 16 MiB: huge (16 MiB)',
    `1 key has a name above 64 KiB: ${long.slice(0, 100)}… (64 KiB)`,
    'database 3 has 1 key: a cluster with slots has only 0: three',
    'database 16 has 1 key: a cluster with slots has only 0: sixteen',
  ])
  const flags = { skipKeys: ['json*', 'huge', 'nn*'], db: ['3:0,16:0'] }
  const { keys, skipped, isRefused } = await survey([path], flags, true)
  assert.deepEqual({ keys, skipped, isRefused }, { keys: 3, skipped: 14, isRefused: false })
})

test('a key in two files or two merged databases is refused, unless it has expired in one', async () => {
  const first = rdbFile([strings(['a', 'b', 'c']), 0xfe, 1, strings(['a'])])
  const second = rdbFile([strings(['b', 'd']), expiry(0xfc, 5), strings(['c'])])
  assert.deepEqual(refusals(await survey([first, second], { db: ['1:0'] })), [
    '1 key of 0.rdb (database 1) has the same name in 0.rdb: a',
    '1 key of 1.rdb has the same name in 0.rdb: b',
  ])
  assert.deepEqual(refusals(await survey([first, second], { skipKeys: ['b'] })), [])
})

test('more keys than one table holds are compared in passes, and those in slots of their own in none', async () => {
  const compare = async (...lists: string[][]) => {
    const inventory = new Inventory({ selection: new Selection(), hasSlots: true, now: NOW })
    const repeated = new RepeatedKeys(inventory, 500)
    const files = lists.map((keys, i) => {
      const file = RdbFile.open(scratch.write(`${i}.rdb`, rdbFile(strings(keys))))
      for (const key of keys) repeated.note(file, 0, Buffer.from(key))
      return file
    })
    const reads = mock.method(files[0] as RdbFile, 'fill').mock
    await repeated.find(files, () => {})
    for (const file of files) file.close()
    return {
      count: inventory.refusals[0]?.count ?? 0,
      isRead: reads.callCount() > 0,
      gap: repeated.gap(),
    }
  }
  const keys = names(4000, '{one}')
  assert.deepEqual(await compare(keys.slice(0, 2100), keys.slice(2000)), {
    count: 100,
    isRead: true,
    gap: null,
  })
  const inSlots = (first: number, end: number) =>
    names(4000).filter(key => slotOfKey(key) >= first && slotOfKey(key) < end)
  const { gap, ...apart } = await compare(inSlots(0, 5000), inSlots(11_000, 16_384))
  assert.deepEqual(apart, { count: 0, isRead: false })
  assert.ok(gap !== null && gap[0] <= 5000 && gap[1] >= 10_999, `${gap}`)
})

test('the primaries must agree on their functions', async () => {
  const library = (code: string): Buffer =>
    rdbFile([0xf5, code.replace(/\d$/, "redis.register_function('f', function() return $& end)")])
  const same = await survey([library('#!lua name=a\n1'), library('#!lua name=a\n1')])
  assert.deepEqual([same.libraries, same.isRefused], [1, false])
  const others = ['#!lua name=a\n1', '#!lua name=a\n2', '#!js name=b\n'].map(library)
  assert.match(
    refusals(await survey(others)).join('\n'),
    /different code.*: a\n.*not written in Lua: b$/,
  )
})

test('libraries are loaded on trial, at the cluster version of the target', () => {
  const tried = (level, body) => {
    const inventory = new Inventory({ selection: new Selection(), hasSlots: false, now: 0, level })
    new Libraries(inventory).add(Buffer.from(`#!lua name=l\n${body}`))
    return `${[...refusals(inventory), ...inventory.warnings]}`
  }
  const calling = call => `redis.register_function('f', function() return ${call} end)`
  for (const body of [calling("server.call('GET', 'a')"), calling(1).replace('redis', 'server')]) {
    assert.equal(tried(10, body), '')
    assert.match(tried(9, body), /needs cluster version 10: l$/)
  }
  assert.match(tried(10, 'local v = server.VALKEY_VERSION'), /do not load.*l: .*VALKEY_VERSION/)
  assert.match(
    tried(10, calling("redis.call('geoadd', 'a')")),
    /calls GEOADD, which Slotcast lacks/,
  )
})

test('--only-db takes the queues in database 10, and leaves the cache in 0', async () => {
  const file = rdbFile([
    strings(['a', 'page']),
    [7, 'json', MODULE, MODULE_ITEMS],
    0xfe,
    10,
    strings(['a']),
  ])
  const only = await survey([file], { onlyDb: ['10'], db: ['10:0'] }, true)
  assert.deepEqual([[...only.databases], only.inOtherDatabases, only.refusals], [[[0, 1]], 3, []])
  assert.match(
    `${[...(await survey([file], { onlyDb: ['1,10'] })).warnings]}`,
    /^--only-db names database 1, /,
  )
  for (const flags of [{ onlyDb: ['x'] }, { onlyDb: [''] }, { onlyDb: ['1'], db: ['2:0'] }])
    assert.throws(() => new Selection(flags), /--only-db/)
})

test('a stream that says 130 entries and has 128 names --skip-keys, which helps', async () => {
  const r = new Runner(LEVELS.max)
  for (let i = 1; i <= 128; i += 1) r.run('XADD', 's', `1-${i}`, 'f', 'v')
  const dump = Buffer.from(r.run('DUMP', 's'), 'latin1').subarray(0, -10)
  const file = () => rdbFile([dump[0], 's', dump.subarray(1), strings(['a'])])
  assert.equal((await survey([file()])).keys, 2)
  // The length, and then the last ID.
  dump[dump.lastIndexOf('4080014080', undefined, 'hex') + 1] = 130
  await refused(
    [file()],
    /in the key s: .*as many entries as it says. Leave the key out with --skip-keys/,
  )
  assert.equal((await survey([file()], { skipKeys: ['s'] })).keys, 1)
})

test('the zipmaps of RDB versions 2 and 3 are read, with long values and unused bytes', async () => {
  const long = 'x'.repeat(300)
  const zipmap = Buffer.from(`\x02\x01a\x02\x03bc???\x01d\xfe\x2c\x01\0\0\0${long}\xff`, 'latin1')
  const fileOf = (bytes, header) =>
    rdbFile([9, 'h', rdbLength(bytes.length), bytes], header).subarray(0, -8)
  const words = []
  assert.ok(readZipmap(zipmap, (bytes, from, to) => words.push(bytes.latin1Slice(from, to)) > 0))
  assert.deepEqual(words, ['a', 'bc', 'd', long])
  for (const header of ['REDIS0002', 'REDIS0003'])
    assert.equal((await survey([fileOf(zipmap, header)])).types.get('hash').keys, 1)
  for (let length = 0; length < 20; length += 1)
    await refused(
      [fileOf(Buffer.from([...zipmap.subarray(0, length), 0xff]), 'REDIS0003')],
      /damaged/,
    )
})

test('what people have in place of an RDB file gets a message that says what to do', async () => {
  const file = golden('redis-7.0.rdb')
  const command = Buffer.from('*1\r\n$4\r\nPING\r\n')
  mkdirSync(join(scratch.path, 'appendonlydir'))
  scratch.write('appendonlydir/a.aof.manifest', 'file a.aof.1.base.rdb seq 1 type b\n')
  scratch.write('appendonlydir/a.aof.1.incr.aof', '')
  const base = scratch.write(
    'appendonlydir/a.aof.1.base.rdb',
    rdbFile([0xfa, 'aof-base', '1', strings(['a'])]),
  )
  const whole = await survey([base])
  assert.deepEqual([whole.keys, [...whole.warnings]], [1, []])
  for (const name of ['a.aof.1.base.rdb', 'dump.rdb']) {
    const { warnings } = await survey([scratch.write(name, readFileSync(base))])
    assert.match(`${[...warnings]}`, /base of an append-only directory, and lacks the later writes/)
  }
  scratch.write('appendonlydir/a.aof.1.incr.aof', command)
  symlinkSync(base, join(scratch.path, 'link'))
  const replicated = (key: string): Buffer => rdbFile([0xfa, 'repl-id', 'f00d', strings([key])])
  const cases: readonly (readonly [readonly (Buffer | string)[], RegExp])[] = [
    [[gzipSync(file)], /unpack it with `gunzip`/],
    [[Buffer.alloc(0)], /is empty/],
    [[Buffer.from('REDIS0')], /within its header/],
    [[Buffer.from('<html>')], /is not an RDB file/],
    [[command], /append-only file.*redis-cli --rdb/],
    [[Buffer.concat([file, command])], /14 bytes of commands follow.*redis-cli --rdb/],
    [[Buffer.concat([file, file])], /another RDB file follows/],
    [
      [Buffer.concat([Buffer.from('Warning: a password\n'), file])],
      /other output before its header/,
    ],
    [[join(scratch.path, 'appendonlydir')], /append-only directory.*redis-cli --rdb/],
    [[base], /lacks the newer writes that are in a.aof.1.incr.aof/],
    [[GOLDEN_RDB], /name the files, such as .*\.rdb/],
    [['/dev/null'], /pipe or a device.*save it to a file/],
    [[base, join(scratch.path, 'link')], /are the same file/],
    [[replicated('a'), replicated('b')], /the data of one primary/],
  ]
  for (const [inputs, message] of cases) await refused(inputs, message)
  await assert.rejects(survey(['absent.rdb']), { code: 'CONFIG', message: /no such file/ })
  assert.ok((await survey([Buffer.concat([file, Buffer.from('0f'.repeat(20))])])).keys > 0)
})

test('no length in a file takes memory that the file does not back', async () => {
  const before = process.memoryUsage().arrayBuffers
  for (const length of [16 * MIB, 2 ** 32, 2 ** 62].map(rdbLength))
    for (let type = 0; type <= 0xfa; type = type === 32 ? 0xf3 : type + 1)
      for (const rest of [[length], [0xc3, 2, length, 0, 0], [1, length, length]]) {
        const path = scratch.write('long.rdb', rdbFile([type, 'k', rest], 'REDIS0014'))
        const file = RdbFile.open(path)
        const inventory = new Inventory({ selection: new Selection(), hasSlots: false, now: NOW })
        await loadFile(new TrialLoad(inventory), file, inventory).catch(error =>
          assert.ok(error instanceof Refused, error),
        )
        file.close()
        assert.ok(process.memoryUsage().arrayBuffers - before < 8 * MIB, `type ${type}`)
      }
})

test('a file with changed bytes and a right checksum is read or refused, and nothing else', async () => {
  const outcomes = { read: 0, refused: 0 }
  for (const name of readdirSync(GOLDEN_RDB).filter(each => each.endsWith('.rdb')))
    for (let seed = 0; seed < FUZZ_ROUNDS; seed += 1) {
      const prng = new Prng()
      prng.seed(seed)
      const body = golden(name).subarray(0, -8)
      for (let left = 1 + prng.below(3); left > 0; left -= 1) {
        const at = 9 + prng.below(body.length - 9)
        if (prng.below(4) === 0) body.copyWithin(at, prng.below(body.length), at + prng.below(30))
        else
          body[at] =
            [0, 0x80, 0x81, 0xc3, 0xff, (body[at] ?? 0) + 1][prng.below(12)] ?? prng.below(256)
      }
      try {
        await survey([withChecksum(body)])
        outcomes.read += 1
      } catch (error) {
        assert.ok(error instanceof Refused, `${name}, seed ${seed}: ${(error as Error).stack}`)
        assert.match(error.message, /0\.rdb, offset \d+/)
        outcomes.refused += 1
      }
    }
  assert.ok(outcomes.read > 0 && outcomes.refused > 0, JSON.stringify(outcomes))
})
