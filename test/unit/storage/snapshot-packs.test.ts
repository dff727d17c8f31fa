// Snapshots write each tile once, and their packs stay exactly as long as they are needed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Tile } from '../../../src/base/tile.ts'
import { packLimits } from '../../../src/storage/snapshot-store.ts'
import { append, CONF, entries, Rig, seeded } from './rig.ts'

const TILE_BYTES = 4_096
const HEAD = Buffer.from('head')
const random = seeded(7)

const metaAt = (index: number) => ({ index, term: 1, conf: CONF })
const tilesOf = (count: number): Tile[] =>
  Array.from({ length: count }, () => new Tile(random.bytes(TILE_BYTES)))
const stateOf = (tiles: readonly Tile[]): Buffer =>
  Buffer.concat(tiles.flatMap(({ bytes }) => [HEAD, bytes]))
const filesOf = (rig: Rig, ending = ''): string[] =>
  rig.disk.paths().filter(path => path.includes('/snapshots/') && path.endsWith(ending))

function started(seed = 1): Rig {
  const rig = new Rig({}, seed)
  rig.open()
  rig.write(append(1, entries(1, 200, 1)))
  return rig
}

function begin(rig: Rig, index: number, tiles: readonly Tile[]) {
  const draft = rig.storage.snapshots.create(1, metaAt(index))
  const chunk = Buffer.concat([HEAD, Buffer.alloc(TILE_BYTES)])
  for (const tile of tiles) draft.add(chunk, [{ at: HEAD.length, tile }])
  return draft
}

/** Commits and records a draft, and drops the snapshots before it, as the loop runs. */
function finish({ storage }: Rig, draft, ended = _error => {}): void {
  const { meta } = draft
  draft.commit(error => {
    if (error !== null) {
      draft.abort()
      return ended(error)
    }
    storage.write([{ shard: 1, hardState: null, entries: [], snapshot: meta }], error => {
      storage.snapshots.dropOlder(1, meta.index)
      ended(error)
    })
  })
}

/** @returns how many tiles were written */
function take(rig: Rig, index: number, tiles: readonly Tile[]): number {
  const draft = begin(rig, index, tiles)
  finish(rig, draft, error => assert.equal(error, null))
  rig.loop.run()
  return (draft.writtenBytes - draft.ownBytes) / TILE_BYTES
}

function readFrom(rig: Rig, file, offset = 0, length = file.size): Buffer {
  let result = null
  file.read(offset, length, (error, bytes) => {
    result = error ?? bytes
  })
  rig.loop.run()
  if (!Buffer.isBuffer(result)) throw result
  return result
}

const openNewest = ({ storage: { snapshots } }: Rig) => snapshots.open(1, snapshots.newest(1))
const read = (rig: Rig): Buffer => readFrom(rig, openNewest(rig))

/** Restores the tiles of the newest snapshot, as a machine does. */
function load(rig: Rig): Tile[] {
  const tiles = []
  openNewest(rig).readAll({
    write: bytes => tiles.push(new Tile(Buffer.from(bytes.subarray(HEAD.length)))),
    get lastTile() {
      return tiles.at(-1)
    },
  })
  return tiles
}

/** A snapshot at 6 that has two packs. */
function withTwoPacks(seed = 1) {
  const rig = started(seed)
  const tiles = tilesOf(4)
  take(rig, 5, tiles)
  tiles.splice(1, 1, ...tilesOf(1))
  assert.equal(take(rig, 6, tiles), 1)
  return { rig, tiles }
}

test('a snapshot writes only new tiles, and any range of it can be read', () => {
  const { rig, tiles } = withTwoPacks()
  assert.equal(take(rig, 7, tiles), 0)
  const state = stateOf(tiles)
  for (const stage of ['before a crash', 'after it']) {
    const { snapshots } = rig.storage
    assert.equal(filesOf(rig).length, 3, stage)
    assert.deepEqual(
      [snapshots.size(1, metaAt(7)), snapshots.neededBytes],
      [state.length, state.length],
    )
    assert.ok(snapshots.bytes >= state.length + TILE_BYTES)
    const file = openNewest(rig)
    for (const offset of [0, 3, 4, 4_099, 4_100, 9_000, state.length])
      for (const length of [1, 4, 4_096, 4_101, 20_000])
        assert.deepEqual(
          readFrom(rig, file, offset, length),
          state.subarray(offset, offset + length),
        )
    rig.crash()
  }
})

test('the first snapshot after a start refers to the tiles that were loaded, unless they differ', () => {
  const { rig, tiles } = withTwoPacks()
  rig.crash()
  const loaded = load(rig)
  assert.deepEqual(stateOf(loaded), stateOf(tiles))
  loaded[2].bytes[0] ^= 1
  assert.equal(take(rig, 7, loaded), 1)
  rig.crash()
  assert.deepEqual(read(rig), stateOf(loaded))
})

test('a pack that is mostly dead is written again, and one that nothing needs is removed', () => {
  const rig = started()
  const tiles = tilesOf(8)
  const written = [8, 2, 1, 1].map((count, i) => take(rig, 5 + i, tiles.slice(0, count)))
  assert.deepEqual(written, [8, 0, 0, 1])
  assert.equal(rig.storage.snapshots.bytes, HEAD.length + TILE_BYTES)
  take(rig, 9, [])
  assert.deepEqual(filesOf(rig), ['/n1/snapshots/1-9-1.snap'])
})

test('damage that nobody reads does not last', () => {
  const rig = started()
  const tiles = tilesOf(2)
  take(rig, 1, tiles)
  rig.disk.flipBit(filesOf(rig, '.pack')[0], 9)
  for (let i = 1; i < packLimits.uses; i += 1) assert.equal(take(rig, 1 + i, tiles), 0)
  assert.equal(take(rig, 100, tiles), 2)
  assert.equal(rig.crash().shard(1).damaged, null)
})

for (const restarts of [false, true])
  test(`a large pack is written again in steps, ${restarts ? 'with' : 'without'} restarts`, t => {
    const usual = { ...packLimits }
    t.after(() => Object.assign(packLimits, usual))
    Object.assign(packLimits, { uses: 16, stepBytes: TILE_BYTES })
    const rig = started()
    let tiles = tilesOf(32)
    take(rig, 1, tiles)
    const [large] = filesOf(rig, '.pack')
    const written = []
    for (let index = 2; index <= 17; index += 1) {
      tiles.push(...tilesOf(1))
      written.push(take(rig, index, tiles) - 1)
      assert.deepEqual(read(rig), stateOf(tiles))
      if (!restarts) continue
      rig.restart()
      tiles = load(rig)
    }
    assert.ok(!filesOf(rig).includes(large))
    // A start forgets what was given up, so it finds the last quarter mostly dead.
    assert.ok(Math.max(...written) <= (restarts ? 8 : 4), `${written}`)
  })

test('the number of packs has a bound, also across restarts', () => {
  const rig = started()
  let tiles = []
  for (let index = 1; index <= packLimits.uses + 10; index += 1) {
    take(rig, index, [...tiles, ...tilesOf(1)])
    assert.ok(filesOf(rig, '.pack').length <= packLimits.uses)
    rig.restart()
    tiles = load(rig)
  }
  assert.equal(filesOf(rig, '.pack').length, packLimits.uses)
})

const DAMAGES = {
  'a flipped bit': (rig, path) => rig.disk.flipBit(path, 9),
  'a missing file': (rig, path) => rig.disk.fail(path),
  'a short file': (rig, path) => rig.disk.plant(path, rig.disk.bytes(path).subarray(0, 15_000)),
}
for (const [name, damage] of Object.entries(DAMAGES)) {
  test(`${name} among the packs damages the shard at a start, which keeps the evidence`, () => {
    const { rig } = withTwoPacks()
    damage(rig, filesOf(rig, '.pack')[0])
    const before = filesOf(rig)
    assert.match(rig.restart().shard(1).damaged, /snapshot 6 is missing or bad/)
    assert.deepEqual(filesOf(rig).sort(), before.map(path => `${path}.damaged`).sort())
  })

  test(`${name} among the packs fails a read, and the next snapshot is whole`, () => {
    const { rig, tiles } = withTwoPacks()
    damage(rig, filesOf(rig, '.pack')[0])
    assert.throws(() => read(rig), { name: 'DiskError' })
    assert.equal(take(rig, 7, tiles), 3)
    rig.crash()
    assert.deepEqual(read(rig), stateOf(tiles))
  })
}

test('an open reader outlasts the removal of its packs', () => {
  const { rig, tiles } = withTwoPacks()
  const file = openNewest(rig)
  take(rig, 7, [])
  assert.deepEqual(filesOf(rig, '.pack'), [])
  assert.deepEqual(readFrom(rig, file), stateOf(tiles))
})

test('a draft keeps its packs when their snapshot is dropped, until it ends', () => {
  for (const isAborted of [false, true]) {
    const { rig, tiles } = withTwoPacks()
    const more = [...tiles, ...tilesOf(1)]
    const draft = begin(rig, 7, more)
    draft.flush(() => {})
    rig.storage.snapshots.dropAll(1)
    rig.loop.run()
    if (isAborted) draft.abort()
    else finish(rig, draft)
    rig.loop.run()
    if (isAborted) assert.deepEqual(filesOf(rig), [])
    else assert.deepEqual(read(rig), stateOf(more))
  }
})

test('a crash at any step leaves the old state or the new one, and no other file', () => {
  for (let seed = 1; seed <= 20; seed += 1)
    for (let steps = 0, isOver = false; !isOver; steps += 1) {
      const { rig, tiles } = withTwoPacks(seed)
      const next = [tiles[1], ...tilesOf(2)]
      let isRecorded = false
      finish(rig, begin(rig, 7, next), () => (isRecorded = true))
      for (let i = 0; i < steps; i += 1) isOver = !rig.loop.step()
      const log = rig.crash().shard(1)
      rig.loop.run()
      assert.equal(log.damaged, null)
      assert.deepEqual(read(rig), stateOf(isRecorded || log.snapshot().index === 7 ? next : tiles))
      assert.equal(filesOf(rig).length, 3, `${filesOf(rig)} after ${steps} steps`)
    }
})

test('a failure of any operation on the new files leaves the old state, and a retry succeeds', () => {
  for (let failing = 1; ; failing += 1) {
    const { rig, tiles } = withTwoPacks()
    const next = [...tiles, ...tilesOf(1)]
    const before = filesOf(rig)
    const draft = begin(rig, 7, next)
    let count = 0
    rig.disk.faults.fails = (_operation, path) =>
      path.includes('/snapshots/') && ++count === failing
    let failure = null
    finish(rig, draft, error => (failure = error))
    rig.loop.run()
    rig.disk.faults.fails = null
    if (failure === null) return assert.ok(failing > 4, `only ${failing - 1} operations`)
    assert.deepEqual(filesOf(rig), before)
    assert.equal(take(rig, 7, next), 1)
    rig.crash()
    assert.deepEqual(read(rig), stateOf(next))
  }
})
