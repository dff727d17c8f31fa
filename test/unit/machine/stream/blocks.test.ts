import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Block } from '../../../../src/machine/stream/block.ts'
import { Blocks } from '../../../../src/machine/stream/blocks.ts'
import { Runs } from '../../../../src/machine/stream/runs.ts'

/** A block without bytes, whose entries have the times 10 * i to 10 * i + 9. */
function block(i: number): Block {
  const first = { ms: 10 * i, seq: 0 }
  return new Block(Buffer.alloc(1), first, 1, 1, 1, 10, first, { ms: 10 * i + 9, seq: 0 })
}

function filled(count: number): Blocks {
  return new Blocks(Array.from({ length: count }, (_, i) => block(i)))
}

/** Time of the first entry of each block, divided by 10. */
function content(blocks: Blocks): number[] {
  return blocks.blocks().map(({ firstMs }) => Number(firstMs) / 10)
}

test('a block is found by an ID, also after many blocks were dropped', () => {
  const blocks = filled(200)
  for (let dropped = 1; dropped < 200; dropped += 1) {
    blocks.drop()
    assert.equal(blocks.count, 200 - dropped)
    assert.equal(blocks.at(blocks.head).firstMs, 10 * dropped)
    assert.equal(blocks.at(blocks.find(1995, 0)).firstMs, 1990)
    assert.equal(blocks.find(0, 0), blocks.head)
    assert.equal(blocks.find(2000, 0), blocks.end)
  }
  blocks.drop()
  assert.equal(blocks.last(), null)
  assert.equal(blocks.find(0, 0), blocks.end)
})

test('blocks are removed and replaced in any place', () => {
  const blocks = filled(6)
  blocks.remove(5)
  blocks.remove(2)
  blocks.remove(0)
  assert.deepEqual(content(blocks), [1, 3, 4])
  blocks.replaceFront(blocks.end, [block(3)])
  assert.deepEqual(content(blocks), [3])
})

test('a block that becomes the last one is a new object, because cuts share the old one', () => {
  const blocks = filled(3)
  const before = blocks.at(1)
  blocks.remove(2)
  assert.notEqual(blocks.last(), before)
  assert.deepEqual(blocks.last(), before)
  const cut = blocks.blocks()
  assert.notEqual(cut[1], blocks.last())
})

test('counting entries reads only the blocks from the lowest ID on, each once', () => {
  const blocks = filled(10_000)
  const { end } = blocks
  let reads = 0
  const at = blocks.at.bind(blocks)
  const countAfter = Object.assign(new Runs(), { tail: blocks }).counter()
  blocks.at = i => {
    reads += 1
    return at(i)
  }
  assert.equal(countAfter({ ms: 10 * end, seq: 0 }), 0)
  assert.equal(reads, 0, 'XINFO GROUPS of groups that have read everything')
  for (let i = 0; i < 100; i += 1) countAfter({ ms: 10 * (end - 5), seq: 0 })
  assert.ok(reads <= 104, `${reads} blocks for 100 groups near the end`)
})
