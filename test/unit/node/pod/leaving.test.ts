// What a pod asks of its cluster when it is told to stop.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '../../../../src/node/pod/api.ts'
import { Leaving, type LeavingNode } from '../../../../src/node/pod/leaving.ts'
import { podOf } from '../../../../src/node/pod/pod.ts'
import { SlotMap } from '../../../../src/topology/slot-map.ts'
import { LogLines } from '../../../support/logger.ts'
import { skippingClock } from '../../../support/skipping-clock.ts'
import { after, mapOf, onThree, state } from '../../topology/rig.ts'
import { environmentOf, MemoryApi } from './rig.ts'

function setUp() {
  const founded = mapOf('abcde', onThree())
  return {
    api: new MemoryApi(),
    map: founded.with({ settings: { ...founded.settings, replicas: 3 } }),
    hasMajority: true,
    isRemoved: false,
  }
}

/** Stops the pod `slotcast-4`, which is n5. @param events by the second in which they happen */
async function stop(
  pods: number,
  events: Record<number, (rig: ReturnType<typeof setUp>) => unknown>,
) {
  const rig = setUp()
  await rig.api.scale(pods)
  await events[0]?.(rig)
  const asked: string[] = []
  const node: LeavingNode = {
    facts: { id: 5 },
    get isRemoved() {
      return rig.isRemoved
    },
    map: () => rig.map,
    control: {
      requestMeta: (command, done) => {
        if (command.kind === 'STATE') asked.push(command.state)
        if (rig.hasMajority) rig.map = after(rig.map, command)
        done({ kind: 'refused', reason: 'the map tells the outcome' })
      },
    },
  }
  const clock = skippingClock()
  const sleep = async (ms: number) => {
    await clock.sleep(ms)
    assert.ok(clock.time < 1_000_000, 'the pod waits for ever')
    await events[clock.time / 1000]?.(rig)
  }
  const ports = { api: rig.api, clock: { ...clock, sleep }, logger: new LogLines() }
  const leaving = new Leaving(ports, podOf(environmentOf(4)))
  await leaving.leaveIfScaledAway(node, new AbortController().signal)
  return { asked: [...new Set(asked)], seconds: clock.time / 1000, hasLeft: leaving.hasLeft }
}

test('a pod that is replaced, or whose whole cluster stops, asks for nothing', async () => {
  const nothing = { asked: [], seconds: 0, hasLeft: false }
  for (const pods of [5, 2, 0]) assert.deepEqual(await stop(pods, {}), nothing)
  assert.deepEqual(await stop(3, { 0: ({ api }) => api.fail(401) }), nothing)
})

test('a pod that is scaled away stays until its node is removed, also while the API is down', async () => {
  const result = await stop(3, {
    10: ({ api }) => api.fail(0),
    500: rig => (rig.isRemoved = true),
  })
  assert.deepEqual(result, { asked: ['draining'], seconds: 500, hasLeft: true })
})

test('a pod drains although the API or its own map is late', async () => {
  const { map } = setUp()
  const result = await stop(3, {
    0: rig => Object.assign(rig, { map: new SlotMap(0, '', [], []) }).api.fail(503),
    5: ({ api }) => (api.failure = null),
    20: rig => (rig.map = map),
    90: rig => (rig.isRemoved = true),
  })
  assert.deepEqual(result, { asked: ['draining'], seconds: 90, hasLeft: true })
  for (const status of [0, 403])
    await assert.rejects(stop(3, { 0: ({ api }) => api.fail(status) }), ApiError)
})

test('scaling up again, or an operator, calls the drain off', async () => {
  const scaled = await stop(3, { 5: ({ api }) => api.scale(5) })
  assert.deepEqual(scaled, { asked: ['draining', 'active'], seconds: 5, hasLeft: false })
  const activated = await stop(3, { 5: rig => (rig.map = after(rig.map, state(5, 'active'))) })
  assert.deepEqual(activated, { asked: ['draining'], seconds: 5, hasLeft: false })
})

test('scaling up again leaves a removal alone that an operator has ordered', async () => {
  const removal = { ...state(5, 'draining'), removeWhenEmpty: true }
  const result = await stop(3, {
    0: rig => (rig.map = after(rig.map, removal)),
    5: ({ api }) => api.scale(5),
  })
  assert.deepEqual(result, { asked: [], seconds: 5, hasLeft: false })
})

test('a pod gives up on a cluster that takes no requests', async () => {
  const result = await stop(3, { 0: rig => (rig.hasMajority = false) })
  assert.deepEqual(result, { asked: ['draining'], seconds: 61, hasLeft: false })
})
