import assert from 'node:assert/strict'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { WatchedFile } from '../../../src/tls/watched-file.ts'
import { eventually } from '../../support/until.ts'

const directory = mkdtempSync(join(tmpdir(), 'slotcast-watched-'))
const path = join(directory, 'number')
after(() => rmSync(directory, { recursive: true }))

const lines: string[] = []
const note = (fields: object, text?: string): unknown =>
  lines.push(`${text}: ${JSON.stringify(fields)}`)
const logger = { debug: note, info: note, warn: note, error: note, child: () => logger }

function parse(text: string): number {
  if (!/^\d+$/.test(text)) throw new Error('has no number')
  return Number(text)
}

test('a changed file is used, a bad or missing one is not, and each is told once', async () => {
  writeFileSync(path, '1')
  const file = new WatchedFile({ path, parse, logger, pollMs: 5 })
  after(() => file.close())
  let changes = 0
  file.onChange(() => {
    changes += 1
  })
  assert.equal(file.current, 1)
  writeFileSync(`${path}.new`, '2')
  renameSync(`${path}.new`, path)
  await eventually(() => file.current === 2)
  writeFileSync(path, 'secret')
  await eventually(() => lines.length === 2)
  rmSync(path)
  await eventually(() => lines.length === 3)
  assert.equal(file.current, 2)
  assert.equal(file.warning, `${path} is not in use: cannot be read: ENOENT`)
  writeFileSync(path, '3')
  await eventually(() => file.current === 3)
  assert.equal(file.warning, null)
  assert.equal(changes, 2)
  assert.match(lines[1] ?? '', /not in use: .*has no number/)
  assert.match(lines[2] ?? '', /not in use: .*cannot be read: ENOENT/)
  assert.ok(!lines.join().includes('secret'))
})

test('a file that cannot be used ends the start', () => {
  const absent = { path: join(directory, 'absent'), parse, logger }
  const message = `${absent.path}: cannot be read: ENOENT`
  assert.throws(() => new WatchedFile(absent), { code: 'CONFIG', message })
})

test('a file that is written in two steps is used when it is complete', async () => {
  writeFileSync(path, '1')
  const file = new WatchedFile({ path, parse, logger, pollMs: 1_000_000 })
  after(() => file.close())
  const found: number[] = []
  for (const text of ['2', '23', '23']) {
    writeFileSync(path, text)
    await file.poll()
    found.push(file.current)
  }
  assert.deepEqual(found, [1, 1, 23])
})
