// The duel gives the same verdict however late one server's replies arrive.

import { type AddressInfo, connect, createServer } from 'node:net'
import { test } from 'node:test'
import { Duel } from './duel.ts'
import { type Pair, withPair } from './pair.ts'
import type { Move } from './random-waiting.ts'
import { RedisServer } from './server-target.ts'

const CONNECTIONS = 2
const LATE_MS = 40

const say = (on: number, line: string): Move => ({ kind: 'say', on, commands: [line.split(' ')] })

/** Plays `script` with a relay before Redis, which delays the commands and replies that match `late`. */
async function play(pair: Pair, late: RegExp, script: readonly Move[]): Promise<void> {
  const relay = createServer({ noDelay: true }, client => {
    const redis = connect({ port: pair.theirs, host: '127.0.0.1', noDelay: true })
    for (const [from, to] of [
      [client, redis],
      [redis, client],
    ] as const) {
      from.on('error', () => {})
      from.on('close', () => to.destroy())
      from.on('data', bytes => {
        if (!late.test(bytes.toString())) return void to.write(bytes)
        from.pause()
        setTimeout(() => {
          to.write(bytes)
          from.resume()
        }, LATE_MS)
      })
    }
  })
  await new Promise<void>(resolve => relay.listen(0, '127.0.0.1', resolve))
  const theirs = (relay.address() as AddressInfo).port
  const duel = await Duel.open({ ours: pair.ours, theirs }, CONNECTIONS, 2)
  try {
    await duel.play(script, [])
  } finally {
    duel.close()
    relay.close()
  }
}

test('a duel does not depend on timing', { skip: RedisServer.missing }, t =>
  withPair(async pair => {
    await t.test('a client is blocked again before its last reply has arrived', () =>
      play(pair, /^\*-1/, [
        say(1, 'BLPOP l 0'),
        { kind: 'queue', on: 1, args: ['BLPOP', 'l', '0'] },
      ]),
    )
    await t.test('a key with a blocked reader expires earlier at one server', () =>
      play(pair, /PEXPIRE/, [
        say(0, 'XGROUP CREATE s g $ MKSTREAM'),
        say(1, 'XREADGROUP GROUP g alice BLOCK 0 STREAMS s >'),
        { kind: 'expiry', key: 's' },
      ]),
    )
  }),
)
