// Scripts in entries: slices, the bounds on work, producers, snapshots and digests.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { BACKLOG_LEVEL, LEVELS } from '../../../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../../src/base/payload.ts'
import { writeTransaction } from '../../../../src/base/transaction.ts'
import type { Wait } from '../../../../src/base/wait.ts'
import { machineTable } from '../../../../src/machine/commands/table.ts'
import type { Machine } from '../../../../src/machine/machine.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import type { ScriptPorts } from '../../../../src/machine/scripts/ports.ts'
import { runCommand, TERMS } from '../../../../src/machine/scripts/script-run.ts'
import { CALL, runOf, shaOf, withScripts } from '../../../support/scripts.ts'
import { markOf, plain, restored, snapshotBytes } from '../run.ts'

const NOW = 1_700_000_000_123

function entryOf(...commands: readonly Buffer[]): Buffer {
  const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), ...commands])
  writePayloadHeader(payload, NOW, commands.length, 0, LEVELS.max)
  return payload
}

function script(text: string, ...args: string[]): Buffer {
  return runOf(text, ['0', ...args]).buffer
}

function transaction(commands: readonly Buffer[]): Buffer {
  return writeTransaction([], commands.length, Buffer.concat(commands))
}

function apply(machine: Machine, ...commands: readonly Buffer[]): unknown[] {
  const outcomes: (Reply | Wait)[] = []
  machine.apply(entryOf(...commands), 1, outcomes)
  return outcomes.map(plain)
}

function applyAtLevel6(machine: Machine, ...commands: readonly Buffer[]): unknown[] {
  const payload = entryOf(...commands)
  writePayloadHeader(payload, NOW, commands.length, 0, BACKLOG_LEVEL)
  const outcomes: (Reply | Wait)[] = []
  machine.apply(payload, 1, outcomes)
  return outcomes.map(plain)
}

const sets = (...keys: string[]) => keys.map(key => script(CALL, 'SET', key, 'v'))

test('a slice has one script at most, also in a transaction', () => {
  const machine = withScripts()
  machine.begin(entryOf(...sets('a', 'b'), transaction(sets('c', 'd', 'e'))), 1, null)
  let slices = 1
  while (!machine.resume(1_000)) slices += 1
  assert.equal(slices, 5)
})

test('a reader waits for the end of a transaction, but not for the other scripts of the entry', () => {
  const machine = withScripts()
  machine.begin(entryOf(...sets('a'), transaction(sets('b', 'c')), ...sets('d')), 1, null)
  const size = () => plain(machine.query(machineTable.named('dbsize'), undefined, NOW))
  assert.deepEqual([size(), size()], [1, 1])
  machine.resume(1)
  // Figures do not wait, because the scripts of a transaction may take long.
  assert.equal(machine.size, 2)
  assert.equal(size(), 3)
  assert.equal(machine.watch('d', NOW).existed, true)
})

test('at level 6 a script that reaches the bound is stopped, and its writes remain', () => {
  const machine = withScripts()
  const endless = "redis.call('SET', 'a', 1) redis.call('SET', 'b', 1) while true do end"
  const [reply] = applyAtLevel6(machine, script(endless))
  assert.match(
    String(reply),
    /^!ERR script stopped after \d+ units of work; 2 writes before that remain$/,
  )
  assert.equal(machine.size, 2)
})

test('at level 6 removals raise the bound, to four times the usual one at most @long', () => {
  const machine = withScripts()
  const boundAfter = (writes: number, command = "'DEL', 'a'") => {
    const text = `for i = 1, ${writes} do redis.call(${command}) end while true do end`
    return Number(
      /stopped after (\d+) units/.exec(String(applyAtLevel6(machine, script(text))))?.[1],
    )
  }
  assert.equal(boundAfter(1_000, "'INCR', 'a'"), 250e6)
  assert.equal(boundAfter(1_000), 260e6)
  assert.equal(boundAfter(80_000), 1_000e6)
})

test('LSET and LINDEX near an end of a long list count little work', () => {
  const machine = withScripts()
  apply(machine, Argv.from(['RPUSH', 'l', ...Array<string>(100_000).fill('x')]).buffer)
  const text = `for i = 1, 3000 do redis.call('LSET', 'l', -i, 'y') redis.call('LINDEX', 'l', 100000 - i) end
    return 'done'`
  assert.deepEqual(apply(machine, script(text)), ['done'])
})

test('commands count what they search, and the scripts of a transaction share a bound', () => {
  const machine = withScripts()
  apply(machine, Argv.from(['RPUSH', 'l', ...Array<string>(100_000).fill('x')]).buffer)
  // At level 6 a search that ends at once counts as if it had found nothing.
  for (const [applyThere, element] of [
    [applyAtLevel6, 'x'],
    [apply, 'y'],
  ]) {
    const searches = script(`for i = 1, 1e5 do redis.call('LPOS', 'l', '${element}') end`)
    const [replies] = applyThere(machine, transaction(Array(40).fill(searches)))
    const kinds = new Set(replies.map(reply => reply.slice(0, 19)))
    assert.deepEqual([...kinds], ['!ERR script stopped', '!ERR the scripts of'])
  }
})

test('the memory that a run adds is bounded, and so is that of the runs of an entry', () => {
  const machine = withScripts()
  const grow = "redis.call('SETRANGE', 'k', 16e6, 'x') redis.call('DEL', 'k')"
  const [endless] = apply(machine, script(`for i = 1, 1e3 do ${grow} end`))
  assert.match(String(endless), /add more data than a script may|script stopped/)
  const replies = apply(machine, ...Array<Buffer>(18).fill(script(grow)))
  assert.equal(
    replies.findIndex(reply => String(reply).startsWith('!OOM')),
    17,
  )
  assert.deepEqual(apply(machine, script(grow)), [null])
})

test("a producer's script runs once", () => {
  const machine = withScripts()
  const marked = Buffer.concat([
    markOf({ id: 'p', epoch: 1, sequence: 1 }),
    script("return {redis.call('INCR', 'n'), 'x'}"),
  ])
  assert.deepEqual(apply(machine, marked, marked, script(CALL, 'GET', 'n')), [
    [1, 'x'],
    [1, 'x'],
    '1',
  ])
})

test("a producer's script that was refused runs when it comes again under its number", () => {
  const machine = withScripts()
  const text = "return redis.call('INCR', 'n')"
  const bySha = runCommand(
    { terms: TERMS.BY_SHA, rules: '', sha: shaOf(text), text: null },
    Argv.of('EVALSHA', '', '0'),
  )
  const runs = [
    bySha as Argv,
    runOf(text, ['0'], TERMS.DISK_FULL),
    runOf(`#!lua\n${text}`, ['0'], TERMS.MEMORY_FULL),
    runOf(text, ['0']),
    runOf(text, ['0']),
  ]
  const mark = markOf({ id: 'p', epoch: 1, sequence: 1 })
  const replies = apply(machine, ...runs.map(({ buffer }) => Buffer.concat([mark, buffer])))
  assert.deepEqual(
    replies.map(reply => String(reply).split(' ')[0]),
    ['!NOSCRIPT', '!MISCONF', '!OOM', '1', '1'],
  )
})

test('a command that would wait answers at once', () => {
  const lines = ['BLPOP q 0', 'BZPOPMIN z 0', 'XREAD BLOCK 0 STREAMS s $']
  const runs = lines.map(line => script(CALL, ...line.split(' ')))
  assert.deepEqual(apply(withScripts(), ...runs), [null, null, null])
})

test("TIME is the entry's", () => {
  assert.deepEqual(apply(withScripts(), script(CALL, 'TIME')), [['1700000000', '123000']])
})

test('a follower runs the reads of a script, and hears nothing of it', () => {
  const [leader, follower] = [withScripts(), withScripts()]
  const heard: string[] = []
  const nothing = () => {}
  const audience = { ran: nothing, called: nothing, refused: nothing, logged: nothing }
  for (const [name, machine] of Object.entries({ leader, follower })) {
    const ports = machine.scriptPorts as ScriptPorts
    machine.scriptPorts = { ...ports, audience: { ...audience, published: () => heard.push(name) } }
  }
  const text = `redis.call('RPUSH', 'l', 'a', 'b') redis.call('SADD', 's', 1, 2, 3, 4, 5, 6, 7, 8)
    redis.call('RPUSH', 'out', redis.call('LPOP', 'l'), redis.call('LINDEX', 'l', 0), math.random())
    for i = 1, 9 do redis.call('RPUSH', 'out', redis.call('SRANDMEMBER', 's'), redis.call('RANDOMKEY')) end
    redis.call('PUBLISH', 'c', 'm')`
  const commands = [script(text), transaction([script(text)])]
  assert.deepEqual(apply(leader, ...commands), [null, [null]])
  follower.apply(entryOf(...commands), 1, null)
  assert.equal(follower.checksum(), leader.checksum())
  assert.deepEqual(heard, ['leader', 'leader'])
})

test('the digest shows a replica whose script has written other bytes', () => {
  const digests = ['a', 'b'].map(value => {
    const machine = withScripts()
    apply(machine, Argv.of('SET', 'k', 'a').buffer)
    // Stands for a difference that no entry explains.
    const stored = withScripts()
    apply(stored, Argv.of('SET', 'k', value).buffer)
    machine.keyspace.replace('k', stored.keyspace.peek('k') ?? assert.fail())
    apply(machine, script("redis.call('SET', 'copy', redis.call('GET', 'k'))"))
    return machine.digest()
  })
  assert.notEqual(digests[0], digests[1])
})

test('a snapshot has the scripts as of its cut, in the order in which they would be forgotten', () => {
  const machine = withScripts()
  const load = Argv.of('slotcast.script-load', shaOf('return 0'), 'return 0').buffer
  apply(machine, script('return 1'), load, script('return 2'), script('return 1'))
  const bytes = snapshotBytes(machine)
  assert.ok(bytes.indexOf('return 2') < bytes.indexOf('return 1'))
  const cut = machine.snapshot()
  apply(machine, Argv.of('slotcast.script-flush').buffer)
  assert.deepEqual(Buffer.from(cut.next(bytes.length) ?? []), bytes)
  const other = restored(bytes, 7)
  assert.deepEqual(snapshotBytes(other), bytes)
  assert.deepEqual([machine.scripts.size, other.scripts.size], [0, 3])
  assert.equal(other.scripts.find(shaOf('return 2'))?.text.toString(), 'return 2')
})
