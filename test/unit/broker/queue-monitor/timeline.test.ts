import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STEPS, Timeline, Timelines } from '../../../../src/broker/queue-monitor/timeline.ts'

test('the timeline of a deleted queue is dropped when its last sample is an hour old', () => {
  const timelines = new Timelines<string>(8)
  const [deleted, lasting] = ['deleted', 'lasting'].map(id =>
    timelines.want(id, id, () => new Timeline(['lag'])),
  )
  deleted.set(0, { lag: 1 })
  const sourcesAfter = (from: number, to: number): string[] => {
    for (let step = from; step <= to; step += 1) {
      lasting.set(step, { lag: 1 })
      timelines.dropEmpty(step)
    }
    return timelines.all().map(({ source }) => source)
  }
  assert.deepEqual(sourcesAfter(0, STEPS), ['deleted', 'lasting'])
  assert.deepEqual(sourcesAfter(STEPS + 1, STEPS + 1), ['lasting'])
})
