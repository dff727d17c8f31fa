// Which runs of scripts are pops, and the commands that put their members back.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { LEVELS } from '../../../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../../src/base/payload.ts'
import { writeTransaction } from '../../../../src/base/transaction.ts'
import { runOf, withScripts } from '../../../support/scripts.ts'

const NOW = 1_700_000_000_000
const FILL = ['ZADD', 'due', '-inf', 'a', '0.1', 'b', '9', 'c']
const FIRST = "local first = redis.call('ZRANGE', 'due', '-inf', 5, 'BYSCORE')[1] "
const TAKE = `${FIRST} redis.call('ZREM', 'due', first) `
const DUE = "local due = redis.call('ZRANGEBYSCORE', 'due', '-inf', 5) "
const TAKE_DUE = `${DUE} redis.call('ZREMRANGEBYSCORE', 'due', '-inf', 5) `

const script = (text: string, ...args: string[]) => runOf(text, ['0', ...args]).buffer

/** Applies one entry for each command, a second apart. @returns what puts back the pops, and the digest */
function apply(
  commands: readonly Buffer[],
  isListening = true,
): { back: string[]; digest: number } {
  const machine = withScripts()
  const back: string[] = []
  const textOf = (argv: Argv) =>
    `${argv.database}: ${Array.from({ length: argv.count }, (_, i) => argv.latin1(i)).join(' ')}`
  if (isListening)
    machine.popListener = { popped: (_, pop) => back.push(pop.commands.map(textOf).join()) }
  for (const [i, command] of [Argv.from(FILL).buffer, ...commands].entries()) {
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), command])
    writePayloadHeader(payload, NOW + i * 1_000, 1, 0, LEVELS.max)
    machine.apply(payload, i + 1, null)
  }
  return { back, digest: machine.digest() }
}

const POPS: Readonly<Record<string, readonly [Buffer[], string]>> = {
  "Sidekiq's": [[script(`${TAKE} return first`)], '0: ZADD due NX -inf a'],
  "Huey's": [[script(`${TAKE_DUE} return due`)], '0: ZADD due NX -inf a 0.1 b'],
  'one with a nested reply, and a member that is missing': [
    [script(`${DUE} redis.call('ZREM', 'due', 'x', due[2]) return {1, {due[2]}}`)],
    '0: ZADD due NX 0.1 b',
  ],
  'one in another database': [
    [Argv.of('MOVE', 'due', '3').buffer, script(`redis.call('SELECT', 3) ${TAKE} return first`)],
    '3: ZADD due NX -inf a',
  ],
}

for (const [name, [commands, back]] of Object.entries(POPS))
  test(`a script is a pop, and its run is the same without a listener: ${name}`, () => {
    assert.deepEqual(apply(commands), { back: [back], digest: apply(commands, false).digest })
  })

const OTHERS: Readonly<Record<string, Buffer[]>> = {
  'its reply lacks the member': [script(`${TAKE} return 1`)],
  'its reply lacks one of the members': [script(`${TAKE_DUE} return due[1]`)],
  'it reads by rank': [
    script(
      "local first = redis.call('ZRANGE', 'due', 0, 0)[1] redis.call('ZREM', 'due', first) return first",
    ),
  ],
  'it fails': [script(`${TAKE} error(first)`)],
  'the caller has named the member': [script(`${TAKE} return first`, 'a')],
  'it writes afterwards': [script(`${TAKE} redis.call('LPUSH', 'busy', first) return first`)],
  'it writes before': [script(`redis.call('SET', 'k', 1) ${TAKE} return first`)],
  'the set had expired': [
    Argv.of('PEXPIRE', 'due', '1').buffer,
    script(`${DUE} redis.call('ZREM', 'due', 'a') return 'a'`),
  ],
  'it runs in a transaction': [writeTransaction([], 1, script(`${TAKE} return first`))],
}

for (const [name, commands] of Object.entries(OTHERS))
  test(`a script is no pop if ${name}`, () => {
    assert.deepEqual(apply(commands).back, [])
  })
