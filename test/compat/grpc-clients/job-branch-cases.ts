// The cases of the contract for handlers that catch errors, race or have several branches. They get what those of
// job-step-cases.ts get, and `spare`, which is another process of the same program.

import assert from 'node:assert/strict'
import { HOUR_MS, soon } from './job-cases.ts'
import { queueLike } from './job-layouts.ts'
import { addPlan, dies, parked, resultOf } from './job-step-cases.ts'
import { CODE, effect, World } from './job-world.ts'

const AT_ONCE = { backoffMs: [0, 0] }
const GO = { waitFor: 'go' }

const resultsIn = (...results) => results.map(result => ({ data: { result } }))

/** Lets the parked job `a` go on. */
async function wake(program, queue, name = 'go') {
  await parked(program, queue, 'a', name)
  assert.equal(await program.ask('signal', queue, { id: 'a', name }), 'accepted')
}

/** These also run on queues with partitions. */
export const BRANCH_CASES = {
  async 'a step whose error was caught does not run again after a sleep'({ program, queue }) {
    const world = new World({ card: { throws: 'Declined' } }).serve(queue, program)
    const pay = { try: effect('card'), catch: { Declined: effect('wallet') } }
    await addPlan(program, queue, 'a', [pay, { sleep: 'nap', ms: 300 }, GO])
    program.work(queue)
    const { cells } = await parked(program, queue, 'a', 'go')
    assert.partialDeepStrictEqual(cells[0], { name: 'card', state: 'failed' })
    await wake(program, queue)
    const [paid] = await resultOf(program, queue, 'a')
    assert.deepEqual(paid, ['Declined', `card ${CODE}`, 'wallet'])
    assert.equal(world.story, 'card! wallet')
    assert.deepEqual(program.told('failureHook', queue), [])
  },

  async 'an order that was refunded is not shipped after a wait for a child'(scene) {
    const { program, queue } = scene
    const world = new World({ ship: { throws: 'Outage' } }).serve(queue, program)
    const tell = { children: 'tell', queue, jobs: resultsIn('told') }
    await addPlan(program, queue, 'a', [
      { try: effect('ship'), catch: { Outage: { seq: [effect('refund'), tell] } } },
    ])
    program.work(queue)
    assert.deepEqual(await resultOf(program, queue, 'a'), [['Outage', '', ['refund', ['told']]]])
    assert.equal(world.story, 'ship! refund')
  },

  async 'a list of children that has changed fails the job, even if its handler catches that'(
    scene,
  ) {
    const { program, queue } = scene
    const kids = await queueLike(scene, 'kids')
    const lists = {
      swapped: [resultsIn('ann', 'bob'), resultsIn('bob', 'ann')],
      longer: [resultsIn('ann', 'bob', 'cy'), resultsIn('abe', 'ann', 'bob', 'cy')],
      caught: [resultsIn('ann', 'bob'), resultsIn('ann'), true],
    }
    for (const [id, [jobs, laterJobs, catches]] of Object.entries(lists))
      await addPlan(program, queue, id, [
        { children: 'all', queue: kids, jobs, laterJobs, catches },
      ])
    program.work(queue)
    for (const id of Object.keys(lists)) await parked(program, queue, id, 'all')
    program.work(kids)
    for (const id of Object.keys(lists))
      await dies(program, queue, id, /the children differ from those of an earlier attempt/)
  },
}

export const PLAIN_BRANCH_CASES = {
  async 'a recorded error takes the same branch in another process'({ program, spare, queue }) {
    const rules = {
      plain: { throws: 'Declined' },
      cause: { throws: 'Declined', wrapped: true },
      other: { throws: 'Outage' },
      deep: { throws: 'Outage', wrapped: true },
    }
    const world = new World(rules).serve(queue, program, spare)
    const plan = Object.keys(rules).map(name => ({
      try: effect(name),
      catch: { Declined: effect(`declined-${name}`), Outage: effect(`outage-${name}`) },
    }))
    await addPlan(program, queue, 'a', [...plan, GO])
    spare.work(queue)
    await parked(program, queue, 'a', 'go')
    await spare.ask('close', queue)
    const { story } = world
    program.work(queue)
    await wake(program, queue)
    assert.deepEqual(await resultOf(program, queue, 'a'), [
      ['Declined', `plain ${CODE}`, 'declined-plain'],
      ['Declined', `cause ${CODE}`, 'declined-cause'],
      ['Outage', '', 'outage-other'],
      ['Outage', '', 'outage-deep'],
      true,
    ])
    assert.equal(world.story, story)
  },

  async 'a handler that compensates and throws again gets a real retry'({ program, queue }) {
    const rules = { same: { throws: 'Declined' }, wrapped: { throws: 'Declined' } }
    const world = new World(rules).serve(queue, program)
    const plan = Object.keys(rules).map(rethrow => ({
      try: effect(rethrow),
      catch: { Declined: effect(`undo-${rethrow}`) },
      rethrow,
    }))
    await addPlan(program, queue, 'a', plan)
    program.work(queue, { maxDeliveries: 3, ...AT_ONCE })
    assert.deepEqual(await resultOf(program, queue, 'a'), ['same', 'wrapped'])
    assert.equal(world.story, 'same! undo-same same wrapped! undo-wrapped wrapped')
  },

  async 'a caught error stays through failed attempts and the retry of a dead job'(scene) {
    const { program, queue } = scene
    const rules = { card: { throws: 'Declined' }, mail: { throws: 'Error', until: 'retried' } }
    const world = new World(rules).serve(queue, program)
    const pay = { try: effect('card'), catch: { Declined: effect('wallet') } }
    await addPlan(program, queue, 'a', [pay, effect('mail')])
    program.work(queue, { maxDeliveries: 2, ...AT_ONCE })
    await dies(program, queue, 'a', /mail/)
    world.learn('retried')
    assert.equal(await program.ask('retry', queue, { id: 'a' }), true)
    await resultOf(program, queue, 'a')
    assert.equal(world.story, 'card! wallet mail! mail! mail')
  },

  async 'a race of steps keeps its winner'({ program, queue }) {
    const world = new World({ slow: { after: ['book-fast'] } }).serve(queue, program)
    const names = ['slow', 'fast']
    const winners = names.map(name => ({
      seq: [effect(`book-${name}`), GO, effect(`pay-${name}`)],
    }))
    await addPlan(program, queue, 'a', [{ race: names.map(effect), winners }])
    program.work(queue)
    await wake(program, queue)
    const [race] = await resultOf(program, queue, 'a')
    assert.deepEqual(race, [1, 'fast', ['book-fast', true, 'pay-fast']])
    assert.deepEqual(world.effects.sort(), ['book-fast', 'fast', 'pay-fast', 'slow'])
  },

  async 'a race of waits ends with the first of them'({ program, queue }) {
    const world = new World().serve(queue, program)
    const race = [{ sleep: 'grace', ms: HOUR_MS }, { waitFor: 'cancellation' }]
    const winners = [effect('confirm'), { seq: [effect('cancel'), { sleep: 'nap', ms: 300 }] }]
    await addPlan(program, queue, 'a', [{ race, winners }])
    program.work(queue)
    await soon('it has parked', async () => (await program.ask('get', queue, { id: 'a' })).waitsFor)
    await program.ask('signal', queue, { id: 'a', name: 'cancellation' })
    assert.deepEqual(await resultOf(program, queue, 'a'), [[1, true, ['cancel', null]]])
    assert.equal(world.story, 'cancel')
  },

  async 'a step that fails beside a wait fails the attempt'({ program, queue }) {
    const world = new World({ ask: { throws: 'Error', until: 'retried' } }).serve(queue, program)
    await addPlan(program, queue, 'a', [{ all: [effect('ask'), { waitFor: 'approval' }] }])
    program.work(queue, { maxDeliveries: 2, ...AT_ONCE })
    await dies(program, queue, 'a', /ask/)
    for (const { text } of await program.until('failureHook', queue, 2)) assert.match(text, /ask/)
    world.learn('retried')
    await program.ask('retry', queue, { id: 'a' })
    await soon('it has asked', () => world.effects.length > 0)
    await wake(program, queue, 'approval')
    assert.deepEqual(await resultOf(program, queue, 'a'), [['ask', true]])
    assert.equal(world.story, 'ask! ask! ask')
  },

  async 'a wait does not stop the other branches of its handler'({ program, queue }) {
    const world = new World().serve(queue, program)
    const branch = { seq: [effect('draft'), effect('ask')] }
    await addPlan(program, queue, 'a', [{ all: [{ waitFor: 'approval' }, branch] }])
    program.work(queue)
    await soon('it has asked', () => world.effects.includes('ask'))
    await wake(program, queue, 'approval')
    assert.deepEqual(await resultOf(program, queue, 'a'), [[true, ['draft', 'ask']]])
    assert.equal(world.story, 'draft ask')
    assert.deepEqual(program.told('failureHook', queue), [])
  },

  async "children have the period for ids of their queue's handle"({ program, queue }) {
    const kids = `${queue}-kids`
    const children = (name, rememberIdsMs) => {
      return { children: name, queue: kids, rememberIdsMs, jobs: resultsIn(name) }
    }
    await addPlan(program, queue, 'a', [children('long', HOUR_MS), children('short', 1_000), GO])
    for (const name of [queue, kids]) program.work(name)
    const { cells } = await parked(program, queue, 'a', 'go')
    const [long, short] = cells.slice(0, 2).map(cell => ({ id: `${cell.children.idPrefix}0` }))
    await soon('one is forgotten', async () => (await program.ask('get', kids, short)) === null)
    assert.equal((await program.ask('get', kids, long)).state, 'done')
    await wake(program, queue)
    assert.deepEqual(await resultOf(program, queue, 'a'), [['long'], ['short'], true])
  },
}

/** Only some programs have the item `detach`. */
export const DETACHING_CASES = {
  async 'an error that nobody awaits fails the attempt'({ program, queue }) {
    const world = new World({ bob: { throws: 'Error' } }).serve(queue, program)
    const sends = ['ann', 'bob'].map(name => ({ detach: effect(name) }))
    const child = { children: 'c', queue, jobs: [{ data: { reject: 'no paper' } }] }
    // A task of asyncio begins only once the handler awaits something.
    const turn = { ask: 'turn' }
    await addPlan(program, queue, 'steps', [...sends, turn])
    await addPlan(program, queue, 'child', [{ detach: child }, turn])
    program.work(queue, AT_ONCE)
    await resultOf(program, queue, 'steps')
    const calls = world.story.split(' ').filter(name => name !== 'turn')
    assert.deepEqual(calls.sort(), ['ann', 'bob', 'bob!'])
    await dies(program, queue, 'child', /no paper/)
  },
}
