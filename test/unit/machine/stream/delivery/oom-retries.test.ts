// A producer repeats a command under its number after `OOM`. It runs once, as soon as an entry's grant is large enough.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UNBOUNDED } from '../../../../../src/base/grant.ts'
import { OOM_RETRY_LEVEL } from '../../../../../src/base/level.ts'
import { commandOf, payloadOf } from '../../../../support/delivery/leader.ts'
import { runOf, withScripts } from '../../../../support/scripts.ts'
import { markOf, plain } from '../../run.ts'

const NOTHING = { bytes: 0, isShort: true }
const MARK = markOf({ id: 'p', epoch: 1, sequence: 1 })
const READ = "'XREADGROUP', 'GROUP', 'g', 'b', 'COUNT', 1, 'STREAMS', 'q', '>'"
const script = text => runOf(text, ['0']).buffer

function begin(level) {
  const machine = withScripts()
  let index = 0
  const apply = (command, grant = UNBOUNDED) => {
    const outcomes = []
    machine.apply(payloadOf(1_000, [command], level, grant), ++index, outcomes)
    return String(plain(outcomes[0]))
  }
  for (const id of [1, 2, 3]) apply(commandOf(`XADD q ${id} f v`))
  apply(commandOf('XGROUP CREATE q g 0'))
  apply(commandOf('XGROUP CFGSET q g LEASE 100'))
  apply(commandOf('XREADGROUP GROUP g a COUNT 1 STREAMS q >'))
  return apply
}

for (const [name, command, reply] of [
  ['read', commandOf('XREADGROUP GROUP g b COUNT 1 STREAMS q >'), 'q,2-0,f,v'],
  ['claim', commandOf('XCLAIM q g b 0 1-0 JUSTID'), '1-0'],
  ['nack', commandOf('XNACK q g FATAL IDS 1 1-0'), '1'],
  ['script', script(`local n = redis.call('INCR', 'n') redis.call(${READ}) return n`), '1'],
]) {
  const marked = Buffer.concat([MARK, command])

  test(`a ${name} that found no memory runs once when it is repeated`, () => {
    const apply = begin(OOM_RETRY_LEVEL)
    assert.match(apply(marked, NOTHING), /^!OOM /)
    assert.deepEqual([apply(marked), apply(marked)], [reply, reply])
  })

  test(`an older cluster version remembers the OOM of a ${name}`, () => {
    const apply = begin(OOM_RETRY_LEVEL - 1)
    apply(marked, NOTHING)
    assert.match(apply(marked), /^!OOM /)
  })
}

test('a script that writes and then returns an OOM of its own is not run again', () => {
  const apply = begin(OOM_RETRY_LEVEL)
  const error = `OOM command not allowed when used memory > 'maxmemory'.`
  const marked = Buffer.concat([MARK, script(`redis.call('INCR', 'n') return {err = "${error}"}`)])
  for (let i = 0; i < 2; i += 1) assert.match(apply(marked), /^!OOM /)
  assert.equal(apply(commandOf('INCR n')), '2')
})
