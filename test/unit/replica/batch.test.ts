// The batch copies the commands of a pipeline together. Its entry must be the same as if it copied each at once.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../src/base/argv.ts'
import { ProposalBatch } from '../../../src/replica/batch.ts'
import { COMMAND, Decoder } from '../../../src/server/resp/decoder.ts'
import { Client } from './client.ts'

const PRODUCER = { id: 'pro', epoch: 2, sequence: 7 }
const commands = fc.array(fc.string({ maxLength: 40 }), { minLength: 1, maxLength: 80 })
const ENDLESS = { minLength: Number.POSITIVE_INFINITY }
/** What happens to a command: it is added, skipped as a read is, or added with a mark. */
const roads = fc.iterator(
  fc.constantFrom('add', 'add', 'add', 'skip', 'producer', 'again', 'other'),
  ENDLESS,
)
const cuts = fc.iterator(fc.integer({ min: 1, max: 200 }), ENDLESS)

test('commands that are copied together make the same entry as commands that are copied one by one', async () => {
  await fc.assert(
    fc.property(commands, roads, cuts, (values, road, cut) => {
      const input = Buffer.concat(values.map(value => Argv.of('SET', 'key', value).buffer))
      const decoder = new Decoder({ take: () => true })
      const client = new Client()
      const [together, single] = [new ProposalBatch<string>(), new ProposalBatch<string>()]
      for (let at = 0; at < input.length;) {
        const size = cut.next().value
        decoder.feed(Buffer.from(input.subarray(at, at + size)))
        at += size
        while (decoder.next() === COMMAND) {
          const way = road.next().value
          if (way === 'skip') continue
          const producer = way === 'producer' ? PRODUCER : null
          for (const [batch, argv] of [
            [together, decoder.argv],
            [single, decoder.argv.copy()],
          ] as const) {
            if (way === 'other') batch.add(client, 1, Argv.of('DEL', 'other'), null)
            if (way === 'again') batch.addAgain(client, 2, argv, null)
            else batch.add(client, 3, argv, producer)
          }
        }
      }
      assert.deepEqual(together.seal(5), single.seal(5))
    }),
  )
})
