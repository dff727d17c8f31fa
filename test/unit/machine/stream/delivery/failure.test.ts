// An error is cut to 4 KiB, whatever it is made of, and any bytes can be read as one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  decodeFailure,
  encodeFailure,
  FAILURE_BYTES_MAX,
  type Failure,
  storedFailure,
} from '../../../../../src/machine/stream/delivery/failure.ts'
import { Prng } from '../../../../sim/prng.ts'

const MARK = '[... cut ...]'
const NONE: Failure = { type: '', message: '', stack: '', causes: [], truncated: false }

const framesOf = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `\tat shop.Billing.step${i}(Billing.java:${i})`)
const kept = (failure: Partial<Failure>): Failure =>
  JSON.parse(encodeFailure({ ...NONE, ...failure }).toString())

test('an error that fits is kept as it is', () => {
  const causes = [{ type: 'IOException', message: 'zurückgesetzt 🔌', stack: 'a\nb' }]
  const failure = { ...NONE, type: 'E', message: 'x', stack: framesOf(80).join('\n'), causes }
  assert.deepEqual(kept(failure), failure)
  assert.equal(kept({ ...failure, truncated: true }).truncated, true)
})

test('a long stack keeps whole lines of its head and its tail, and says that it was cut', () => {
  const frames = framesOf(5_000)
  const { stack, message, truncated } = kept({ message: 'cannot charge', stack: frames.join('\n') })
  const lines = stack.split('\n')
  const at = lines.indexOf(MARK)
  assert.ok(at > 40 && lines.length - at > 35, `${at} of ${lines.length}`)
  assert.deepEqual(lines, [...frames.slice(0, at), MARK, ...frames.slice(at + 1 - lines.length)])
  assert.deepEqual([message, truncated], ['cannot charge', true])
})

test('a huge message leaves room for the stack, and each of eight causes keeps its type', () => {
  const link = (i: number) => ({
    type: `org.example.billing.gateway.Failure${i}Exception`,
    message: `begin ${i} ${'m'.repeat(100_000)} end`,
    stack: framesOf(500).join('\n'),
  })
  const causes = Array.from({ length: 20 }, (_, i) => link(i + 1))
  const failure = kept({ ...link(0), causes })
  assert.equal(failure.causes.length, 8)
  for (const [i, { type, message, stack }] of [failure, ...failure.causes].entries()) {
    assert.equal(type, link(i).type)
    assert.match(message, new RegExp(`^begin ${i} m+ .+ m+ end$`))
    assert.match(stack, /^\tat shop.Billing.step0\(.*\[\.\.\. cut \.\.\.\].*:499\)$/s)
  }
  assert.equal(kept({ causes: causes.map(() => NONE) }).truncated, true)
})

test('any texts fit, stay whole characters, and are not cut a second time', () => {
  const random = new Prng('failures')
  const pieces = ['a', '\n', '"', '\\', '\0', 'ü', '€', '🔌', '\ud800', '\udc00', '\u2028']
  const text = (): string =>
    Array.from({ length: 3 }, () => random.pick(pieces))
      .join('')
      .repeat(random.pick([0, 1, 30, 300, 3_000]))
  const link = () => ({ type: text(), message: text(), stack: text() })
  for (let i = 0; i < 300; i += 1) {
    const causes = Array.from({ length: random.between(0, 10) }, link)
    const bytes = encodeFailure({ ...link(), causes, truncated: false })
    assert.ok(bytes.length <= FAILURE_BYTES_MAX, `${bytes.length} bytes`)
    assert.doesNotMatch(bytes.toString(), /\\ud[89a-f]/)
    assert.equal(storedFailure(bytes), bytes.latin1Slice())
  }
})

test('bytes of another form count as a stack, and parts of another type as empty', () => {
  for (const stack of ['at main', '{"type":', 'null', '7', '[]', '{"error":"x"}', '['.repeat(999)])
    assert.deepEqual(decodeFailure(Buffer.from(stack)), { ...NONE, stack })
  const odd = '{"type":"E","message":7,"causes":[null,{"stack":"s"}],"truncated":1,"more":1}'
  const causes = ['', 's'].map(stack => ({ type: '', message: '', stack }))
  assert.deepEqual(decodeFailure(Buffer.from(odd)), { ...NONE, type: 'E', causes })
  for (const size of [5_000, 8_193, 1_000_000]) {
    const stored = storedFailure(Buffer.alloc(size, 0xff))
    assert.ok(stored.length <= FAILURE_BYTES_MAX)
    assert.equal(JSON.parse(stored).truncated, true)
  }
})
