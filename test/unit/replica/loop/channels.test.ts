// When the turn calls the channels for data from peers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EMPTY, TurnRig } from './turn-rig.ts'

const BYTES = Buffer.from('bytes')
const MARK = { index: 7, ended: 7, term: 1, coversScripts: true }
const NAMES = ['replyMark', 'forwarding', 'facts', 'pubsub', 'moves']

/** A turn whose channels note their calls, as does its end. */
function noting(): { readonly rig: TurnRig; readonly calls: string[] } {
  const rig = new TurnRig()
  const calls: string[] = []
  const channel = (name: string) => ({
    receive: (from: number) => calls.push(`${name} from ${from}`),
    up: (peer: number) => calls.push(`${name} up ${peer}`),
    down: (peer: number, isGone: boolean) => calls.push(`${name} down ${peer} ${isGone}`),
    collect: () => {},
    undelivered: () => {},
  })
  rig.turn.useChannels(Object.fromEntries(NAMES.map(name => [name, channel(name)])))
  rig.afterTurn = () => calls.push('turn')
  return { rig, calls }
}

test('reply marks and forwarded commands are taken at once, and run no turn', () => {
  const { rig, calls } = noting()
  rig.turn.receive(2, { ...EMPTY, replyMark: MARK })
  rig.turn.receive(3, { ...EMPTY, forwarding: BYTES })
  assert.deepEqual(calls.splice(0), ['replyMark from 2', 'forwarding from 3'])
  rig.pass(1)
  assert.deepEqual(calls, [])
})

test('facts, pub/sub and moves each wait for a turn, and run one', () => {
  for (const [name, data] of Object.entries({ facts: BYTES, pubsub: BYTES, moves: [BYTES] })) {
    const { rig, calls } = noting()
    rig.turn.receive(2, { ...EMPTY, [name]: data })
    assert.deepEqual(calls, [])
    rig.pass(1)
    assert.deepEqual(calls, [`${name} from 2`, 'turn'])
  }
})

test('every channel hears of a link that comes up, breaks, or loses its peer', () => {
  const { rig, calls } = noting()
  rig.turn.up(2)
  rig.turn.unreachable(2)
  rig.turn.down(2)
  const events = ['up 2', 'down 2 false', 'down 2 true']
  assert.deepEqual(
    calls,
    events.flatMap(event => NAMES.map(name => `${name} ${event}`)),
  )
})
