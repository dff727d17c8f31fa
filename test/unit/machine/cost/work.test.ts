import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { limits } from '../../../../src/base/limits.ts'
import { isError } from '../../../../src/machine/command.ts'
import { machineTable } from '../../../../src/machine/commands/table.ts'
import {
  copiedBytes,
  isSearching,
  unseenWork,
  WorkEstimate,
} from '../../../../src/machine/cost/work.ts'
import { REPLY_BYTES_MAX } from '../../../../src/machine/replies/reply-room.ts'
import { WHOLE } from '../growth/cases.ts'
import { Runner } from '../run.ts'

const ELEMENTS = 1_000
const members = Array.from({ length: ELEMENTS }, (_, i) => `e${i}`)

function estimate(runner: Runner, ...commands: (readonly string[])[]): number {
  const work = new WorkEstimate(runner.machine.keyspace, REPLY_BYTES_MAX)
  for (const words of commands) {
    const argv = Argv.of(...words)
    const spec = machineTable.find(argv)
    assert.ok(!isError(spec))
    work.add(spec, argv)
  }
  return work.total
}

test('commands that visit a whole value cost more for larger values, also for those from the same transaction', () => {
  const runner = new Runner()
  runner.run('RPUSH', 'l', ...members)
  const once = estimate(runner, ['LREM', 'l', '0', 'x'])
  assert.ok(once > 0)
  assert.equal(estimate(runner, ['LREM', 'other', '0', 'x']), 0)
  assert.ok(estimate(runner, ['RENAME', 'l', 'other'], ['LREM', 'other', '0', 'x']) >= once)
  assert.ok(estimate(runner, ['RPUSH', 'new', ...members], ['LREM', 'new', '0', 'x']) >= once)
  assert.equal(estimate(runner, ['LPUSH', 'l', 'x'], ['LPOP', 'l'], ['LLEN', 'l']), 0)
  runner.run('SADD', 's', ...members)
  const few = estimate(runner, ['SRANDMEMBER', 's', '10'])
  assert.ok(Math.abs(estimate(runner, ['SMEMBERS', 's']) - (few * ELEMENTS) / 10) < 1)
  assert.ok(estimate(runner, ['SRANDMEMBER', 's', '-10000']) > estimate(runner, ['SMEMBERS', 's']))
  assert.ok(
    estimate(runner, ['LRANGE', 'l', '5', '14']) <
      estimate(runner, ['LRANGE', 'l', '0', '-1']) / 10,
  )
})

test('ranges cost at most the time to fill the reply, however long the stream is', () => {
  const runner = new Runner()
  for (let i = 1; i <= ELEMENTS; i += 1) runner.run('XADD', 's', `${i}-1`, 'f', 'v')
  const ranges = [
    ['XRANGE', 's', '(999-1', '+'],
    ['XREVRANGE', 's', '+', '999-1'],
    ['XREAD', 'STREAMS', 's', '999-1'],
  ]
  const one = estimate(runner, ['XRANGE', 's', '-', '+'])
  assert.ok(one > 0)
  assert.equal(estimate(runner, ...ranges), one * ranges.length)
  const many = Array.from({ length: 2_000 }, () => ranges).flat()
  assert.ok(estimate(runner, ...many) < limits.transactionWorkMsMax * 1000)
})

test('trimming counts only with ACKED, and invalid arguments cost nothing', () => {
  const runner = new Runner()
  for (let i = 1; i <= ELEMENTS; i += 1) runner.run('XADD', 's', `${i}-1`, 'f', 'v')
  assert.equal(estimate(runner, ['XADD', 's', 'MAXLEN', '5', '*', 'f', 'v']), 0)
  assert.ok(estimate(runner, ['XADD', 's', 'ACKED', 'MAXLEN', '5', '*', 'f', 'v']) > 0)
  assert.equal(estimate(runner, ['XRANGE', 's', '?', '+']), 0)
})

test('every command whose cost grows with the state has an estimate', () => {
  // DEL leaves nothing to visit again.
  const once = ['flushall', 'flushdb']
  for (const name of Object.keys(WHOLE)) {
    const spec = machineTable.named(name)
    assert.ok(spec !== null)
    // The work of a script is counted while it runs.
    if (spec.group === 'scripting') continue
    assert.equal(isSearching(spec, Argv.of(name, 'k')), !once.includes(name), name)
  }
})

test('a copy counts by its bytes, also where they are few elements or not there yet', () => {
  const runner = new Runner()
  const large = 'v'.repeat(1 << 20)
  runner.run('RPUSH', 'l', large)
  const copies = Array.from({ length: 1000 }, (_, i) => ['COPY', 'l', `l${i}`])
  assert.ok(estimate(runner, ...copies) > limits.transactionWorkMsMax * 1000)
  const made = [['SADD', 's', large], ...copies.map(([, , to = '']) => ['COPY', 's', to])]
  assert.ok(estimate(runner, ...made) > limits.transactionWorkMsMax * 1000)
})

test('numbers of thousands of digits take their time, others none', () => {
  const runner = new Runner()
  runner.run('SET', 'vast', '1e4900')
  const plain = Array.from({ length: 5000 }, () => ['INCRBYFLOAT', 'f', '-1.5e-05'])
  assert.equal(estimate(runner, ['SET', 'f', '0.1'], ...plain), 0)
  const tooLong = limits.transactionWorkMsMax * 1000
  assert.ok(estimate(runner, ...plain.map(() => ['INCRBYFLOAT', 'f', '1e-4900'])) > tooLong)
  assert.ok(estimate(runner, ...plain.map(() => ['INCRBYFLOAT', 'vast', '1'])) > tooLong)
  assert.ok(estimate(runner, ['SET', 'f', '1e4900'], ...plain) > tooLong)
  assert.ok(estimate(runner, ['COPY', 'vast', 'f'], ...plain) > tooLong)
  assert.ok(estimate(runner, ['APPEND', 'f', '0'], ...plain) > tooLong)
})

test('so do such numbers in hashes, wherever they come from', () => {
  const runner = new Runner()
  runner.run('HSET', 'h', 'vast', '1e4900', 'f', '0.5')
  const add = (key: string, field: string) => ['HINCRBYFLOAT', key, field, '1']
  assert.equal(estimate(runner, ['HSET', 'h', 'g', '2'], add('h', 'f')), 0)
  assert.ok(estimate(runner, add('h', 'vast')) > 0)
  assert.ok(estimate(runner, ['HSET', 'h', 'f', '1e4900'], add('h', 'f')) > 0)
  assert.ok(estimate(runner, ['RENAME', 'h', 'g'], add('g', 'vast')) > 0)
})

test('what SORT stores and what SETRANGE fills counts for the commands after them', () => {
  const runner = new Runner()
  runner.run('RPUSH', 'l', ...members)
  const sort = ['SORT', 'l', ...members.slice(0, 100).flatMap(() => ['GET', '#']), 'STORE', 'out']
  const search = ['LREM', 'out', '0', 'x']
  const one = estimate(runner, ['LREM', 'l', '0', 'x'])
  assert.ok(estimate(runner, sort, search) - estimate(runner, sort) >= one * 100)
  const copies = Array.from({ length: 100 }, (_, i) => ['COPY', 's', `s${i}`])
  const tooLong = limits.transactionWorkMsMax * 1000
  assert.ok(estimate(runner, ['SETRANGE', 's', '16000000', 'x'], ...copies) > tooLong)
})

test('combined sorted sets count by what is visited, and so does what they store', () => {
  const runner = new Runner()
  runner.run('ZADD', 'z', ...members.flatMap(member => ['1', member]))
  runner.run('ZADD', 'one', '1', 'e1')
  const whole = estimate(runner, ['ZUNION', '2', 'one', 'z'])
  assert.ok(whole > ELEMENTS)
  for (const cheap of ['ZINTERSTORE z 2 z one', 'ZDIFF 2 one z', 'ZRANGESTORE out z -3 -1'])
    assert.ok(estimate(runner, cheap.split(' ')) < whole / 100, cheap)
  for (const dear of ['ZINTERCARD 2 z z', 'ZDIFFSTORE out 2 z one', 'ZRANGESTORE out z 0 -1'])
    assert.ok(estimate(runner, dear.split(' ')) > whole / 2, dear)
  const chain = Array.from({ length: 2_000 }, (_, i) => ['ZUNIONSTORE', `u${i + 1}`, '1', `u${i}`])
  assert.ok(estimate(runner, ['COPY', 'z', 'u0'], ...chain) > limits.transactionWorkMsMax * 1000)
})

test('a script and the memory limit count the range of ZRANGESTORE as it is', () => {
  const runner = new Runner()
  runner.run('ZADD', 'z', ...members.flatMap((member, i) => [i, member]))
  const { keyspace } = runner.machine
  const [few, all] = ['9', '+inf'].map(max => {
    const argv = Argv.of('ZRANGESTORE', 'out', 'z', '0', max, 'BYSCORE')
    const spec = machineTable.named('zrangestore') ?? assert.fail('it is a command')
    return {
      work: unseenWork(keyspace, spec, argv, spec.parse?.(argv)),
      bytes: copiedBytes(keyspace, spec, argv),
    }
  })
  assert.ok(few !== undefined && all !== undefined)
  assert.ok(few.work > 0 && few.work < all.work / 50)
  assert.ok(few.bytes > 0 && few.bytes < all.bytes / 50)
  assert.ok(all.bytes >= (keyspace.peek('z')?.memoryBytes(0) ?? Number.NaN))
})
