// Every build must read the recorded store. write.ts says what happened in its cluster.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { commandIdText } from '../../../src/backup/restore/commands.ts'
import { find } from '../../../src/backup/restore/find.ts'
import { verify } from '../../../src/backup/restore/verify.ts'
import { encodeHeader, pointName } from '../../../src/backup/store/format.ts'
import { catalogAt, replayed, STATES, STORE } from './recorded.ts'

const catalog = await catalogAt(STORE)

test('each point gives what the cluster had', async () => {
  assert.equal(STATES.length, 5)
  for (const { time, contents } of STATES)
    assert.deepEqual((await replayed(catalog, { at: Date.parse(time) })).contents, contents, time)
  const { contents, meta } = await replayed(catalog, {})
  assert.deepEqual(contents, STATES.at(-1)?.contents)
  assert.deepEqual([...meta.users.rows.keys(), ...meta.libraries.rows.keys()], ['shop', 'sample'])
})

test('a command keeps its name, and the state before it', async () => {
  const search = { since: 0, until: Infinity, commands: ['del'], key: null, limit: 10 }
  const { found } = await find(catalog, search)
  assert.deepEqual(
    found.map(each => `${commandIdText(each)} ${each.text}`),
    ['3/12+0 DEL list'],
  )
  assert.deepEqual((await replayed(catalog, { before: found })).contents, STATES[2]?.contents)
})

test('the log gives the later bases', async () => {
  const { damage, spans, points, bases } = await verify(catalog, true, () => {})
  assert.deepEqual([damage, spans.length, points, bases], [[], 1, 6, 8])
})

test('headers are written as they were', async () => {
  for (let number = 1; number <= 6; number += 1) {
    const { hash: _, headerBytes: length, ...header } = await catalog.point(number)
    const name = `${catalog.cluster}/${pointName(number)}`
    assert.deepEqual(encodeHeader(header), await catalog.store.read(name, { offset: 0, length }))
  }
})
