// PubSubService.PublishBatch: an outcome for each message, in order.

import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { test } from 'node:test'
import type { PublishBatchResponse } from '../../../../../src/gen/slotcast/v1/pubsub_service.ts'
import type { GrpcFailure } from '../../../../../src/grpc/grpc-message.ts'
import { fail, integer } from '../../../../../src/machine/replies/reply.ts'
import { publishBatch } from '../../../../../src/server/grpc/pubsub/publish-batch.ts'
import { FakeBroker } from '../fake-broker.ts'

type Called = { answer: PublishBatchResponse | null; failure: string; cancel(): void }

function begin() {
  const broker = new FakeBroker()
  broker.script = () => integer(1)
  const handler = publishBatch(broker, () => 's:1')
  const call = (...channels: string[]): Called => {
    const publications = channels.map(channel => ({
      ...{ channel: Buffer.from(channel), payload: Buffer.from('x') },
      sharded: channel.startsWith('s'),
    }))
    const fake = new EventEmitter()
    const called: Called = { answer: null, failure: '', cancel: () => fake.emit('close') }
    const address = 'c:1'
    const answer = (message: PublishBatchResponse): void => {
      called.answer = message
    }
    const end = ({ details }: GrpcFailure): void => {
      called.failure = details
    }
    handler(Object.assign(fake, { address, answer, end }) as never)
    fake.emit('data', { publications })
    fake.emit('end')
    return called
  }
  const asked = (): string[] => broker.asked.map(({ args }) => args.join(' '))
  return { broker, call, asked }
}

async function turns(count = 4): Promise<void> {
  for (let i = 0; i < count; i += 1) await new Promise(resolve => setImmediate(resolve))
}

test('each message has its outcome, in the order of the request', async () => {
  const { broker, call, asked } = begin()
  const redirect = { kind: 'MOVED', slot: 1, epoch: 7, shard: 1, leader: 2 } as const
  broker.script = ([word]) =>
    word === 'SPUBLISH' ? { ...fail('MOVED 1 127.0.0.1:7102'), redirect } : integer(3)
  const called = call('a', 's', '', 'b')
  await turns()
  assert.deepEqual(asked(), ['PUBLISH a x', 'SPUBLISH s x', 'PUBLISH b x'])
  const outcomes = called.answer?.outcomes.map(({ outcome }) => outcome) ?? []
  assert.deepEqual(
    outcomes.map(outcome => outcome?.$case),
    ['receivers', 'redirect', 'error', 'receivers'],
  )
  const [, moved, wrong] = outcomes
  assert.equal(moved?.$case === 'redirect' && moved.value.moved?.leader?.nodeId, 'n2')
  assert.equal(wrong?.$case === 'error' && wrong.value.text, 'ERR channel is required')
  assert.equal(broker.sessions[0]?.ended, true)
})

test('while the broker takes no commands the rest waits, and a call that is cancelled publishes no more', async () => {
  const { broker, call, asked } = begin()
  broker.takesMax = 2
  const first = call('a', 'b', 'c')
  await turns()
  assert.equal(asked().length, 2)
  const answers = (called: Called): number => called.answer?.outcomes.length ?? 0
  assert.equal(answers(first), 0)
  broker.takesMax = 9
  broker.sessions[0]?.client.resume()
  await turns()
  assert.equal(answers(first), 3)
  broker.takesMax = 1
  const second = call('d', 'e')
  second.cancel()
  assert.equal(broker.sessions[1]?.ended, true)
  broker.takesMax = 9
  broker.sessions[1]?.client.resume()
  await turns()
  assert.equal(asked().length, 4)
  assert.equal(answers(second), 0)
})

test('when the session ends, only messages that the broker had taken are in doubt', async () => {
  const { broker, call } = begin()
  broker.script = () => null
  broker.takesMax = 1
  const called = call('a', 'b')
  broker.sessions[0]?.client.close('killed')
  await turns()
  const codes = called.answer?.outcomes.map(({ outcome }) =>
    outcome?.$case === 'error' ? outcome.value.code : outcome?.$case,
  )
  assert.deepEqual(codes, ['INDOUBT', 'TRYAGAIN'])
})

test('an empty batch and one that is too long are refused', () => {
  const { call, asked } = begin()
  assert.match(call().failure, /between 1 and 10000/)
  assert.match(call(...Array(10_001).fill('a')).failure, /between 1 and 10000/)
  assert.deepEqual(asked(), [])
})
