// A short soak, and its command line. `npm run chaos -- --soak MINUTES` runs a long one.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { runProgram } from './operator.ts'
import { isLevel } from './soak/usage.ts'

const { SLOTCAST_SEED = '1' } = process.env
const chaos = (args: string) => runProgram(join(import.meta.dirname, 'main.ts'), args.split(' '))

test('all features work at once under faults, and a restore equals its source', async t => {
  const { code, text } = await chaos(`--soak 0.3 --seed ${SLOTCAST_SEED}`)
  assert.equal(code, 0, text)
  assert.match(text, /restore: all \d{2,3} keys equal/)
  for (const [, fault, skip] of text.matchAll(/(\S+) is left out: (.*)/g))
    await t.test(fault, { skip })
  t.diagnostic(`${text.match(/faults: .*/)}`)
})

test('a wrong option ends the command with the cause', async () => {
  for (const [args, cause] of [
    ['--soak 30m', /must be a number above 0/],
    ['--soak 1 --compare', /cannot be used with option '--compare'/],
    ['--seed 7', /--seed needs --soak/],
  ] as const) {
    const { code, text } = await chaos(args)
    assert.match(text, cause)
    assert.equal(code, 2)
  }
})

test('warming up and collecting garbage count as level, and steady growth does not', () => {
  const judge = (at: (i: number) => number) =>
    isLevel(
      Array.from({ length: 100 }, (_, i) => at(i)),
      16,
    )
  assert.ok(judge(i => Math.min(8 * i, 200)))
  assert.ok(judge(i => 100 + 20 * (i % 7)))
  assert.ok(!judge(i => 100 + i))
})
