import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApplyShare } from '../../../../src/replica/loop/apply-share.ts'

test('a turn that has taken long leaves the other replicas to the next, and all leaders answer reads', () => {
  let now = 0
  let done = ''
  const replicas = Object.entries({ a: 1, b: 200, c: 200 }).map(([name, ms]) => ({
    apply() {
      now += ms
      done += name
      return true
    },
    serveFollowerReads() {
      done += '+'
    },
    serveReads() {
      done += '.'
    },
  }))
  const share = new ApplyShare(() => now)
  const turns = [1, 2, 3].map(() => {
    done = ''
    share.begin()
    share.run(replicas)
    share.run(replicas)
    assert.ok(share.isOver)
    return done
  })
  assert.deepEqual(turns, ['a+.b+.....', 'c+......', 'a+.b+.....'])
})
