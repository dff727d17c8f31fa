// A pending entry after its group's position is forgotten at a failure exactly if the group will read it again.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FENCE_LEVEL } from '../../../../../src/base/level.ts'
import { LoadingShard, storedKey } from '../../load/loading-shard.ts'

const SET_UP = [
  'XGROUP CREATE s g 0 MKSTREAM',
  'XGROUP CFGSET s g LEASE 60000 BACKOFF 0 0 ORDERBY order',
]

class Queue extends LoadingShard {
  constructor(level = FENCE_LEVEL) {
    super(level)
    this.begin({ isExclusive: false })
    this.lines(...SET_UP)
  }

  read(): { id: string; n: string }[] {
    const reply = this.lines('XREADGROUP GROUP g c COUNT 1 STREAMS s >')
    return (Array.isArray(reply) ? reply[1] : []).map(([id, [, n]]) => ({ id, n }))
  }

  /** Finishes all that the group delivers. */
  drain(): string {
    const done: string[] = []
    for (let [job] = this.read(); job !== undefined; [job] = this.read()) {
      this.lines(`XACK s g ${job.id}`)
      done.push(job.n)
    }
    return done.join(' ')
  }
}

const [FAIL, SEEK] = ['XNACK s g FAIL IDS 1 2-0', 'XGROUP SETID s g 0']

/** Entry 1 is done, and entry 2 runs when `lines` come. Neither has a key. */
function replay(lines: readonly string[], level = FENCE_LEVEL): string {
  const q = new Queue(level)
  q.lines('XADD s 1 n 1', 'XADD s 2 n 2', 'XREADGROUP GROUP g c STREAMS s >', 'XACK s g 1')
  q.lines(...lines)
  return q.drain()
}

test('a replay runs a failed entry without a key once', () => {
  assert.equal(replay([FAIL, SEEK]), '1 2')
  assert.equal(replay([SEEK, FAIL]), '1 2')
  assert.equal(replay([SEEK, 'XGROUP DELCONSUMER s g c']), '1 2')
  assert.equal(replay([FAIL, 'XGROUP SETID s g 2']), '2')
  assert.equal(replay([FAIL, SEEK], FENCE_LEVEL - 1), '2 1 2')
})

for (const [what, fields] of [
  ['with a key', ' order a'],
  ['without a key', ''],
])
  for (const seeks of [false, true])
    test(`a job ${what} that runs during a restore${seeks ? ' and a seek' : ''} is retried once`, () => {
      const q = new Queue()
      q.lines('XADD s * n old')
      const old = q.stored('s')
      q.now += 1
      q.lines('FLUSHALL', ...SET_UP, `XADD s * n new${fields}`)
      const [running] = q.read()
      q.put(storedKey('s', old, 'join'))
      q.lines(`XNACK s g FAIL IDS 1 ${running.id}`)
      if (seeks) q.lines(SEEK)
      assert.deepEqual(q.drain().split(' ').sort(), ['new', 'old'])
    })
