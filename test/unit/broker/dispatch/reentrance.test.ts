// Servers may call the broker from within its callbacks. The broker does the work at the end of the turn.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { Rig } from '../rig.ts'

const OPTIONS = { server: 'grpc', ordered: false, address: '-', localAddress: '-' } as const

test('a command that is executed within a reply runs at the end of the turn', () => {
  const { broker } = new Rig()
  const replies: Reply[] = []
  const taken: boolean[] = []
  let resumed = 0
  const session = broker.connect(
    {
      answer(_tag, reply) {
        replies.push(reply)
        if (replies.length === 1)
          taken.push(broker.execute(session, Argv.of('ECHO', 'again'), 2, null))
      },
      resume: () => (resumed += 1),
      close: () => {},
    },
    OPTIONS,
  )
  broker.execute(session, Argv.of('PING'), 1, null)
  assert.deepEqual(taken, [false])
  assert.equal(replies.length, 1)
  broker.flush()
  assert.equal(replies.length, 2)
  assert.equal(resumed, 1)
})

test('a session that is disconnected within a reply gets no other, and nothing of it is kept', () => {
  const { broker } = new Rig()
  let answers = 0
  const session = broker.connect(
    {
      answer() {
        answers += 1
        broker.disconnect(session)
      },
      resume: () => {},
      close: () => {},
    },
    OPTIONS,
  )
  broker.execute(session, Argv.of('XREAD', 'BLOCK', '0', 'STREAMS', 'a', '$'), 1, null)
  broker.execute(session, Argv.of('PING'), 2, null)
  broker.flush()
  assert.equal(answers, 1)
  assert.equal(session.waits.size, 0)
  assert.equal(broker.received.bytes, 0)
})
