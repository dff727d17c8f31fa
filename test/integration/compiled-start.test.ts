// bin/start.mjs: it runs the present sources, compiled if possible, whatever happened to the compiled files.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, beforeEach, test } from 'node:test'

const PROJECT = join(import.meta.dirname, '../..')
const MAIN = `import { word } from './word.ts'
type Way = 'compiled' | 'as it is'

const way: Way = import.meta.filename.endsWith('.mjs') ? 'compiled' : 'as it is'
console.log(word, way, /src.main.ts:5:\\d+/.exec(new Error('where').stack ?? '')?.length)
`
const root = mkdtempSync(join(tmpdir(), 'slotcast-start-'))
after(() => rmSync(root, { recursive: true, force: true }))

let checkouts = 0
let path = ''
let compiled = ''
beforeEach(() => {
  checkouts += 1
  path = join(root, `${checkouts} with a space, an é and a (+)`)
  compiled = join(path, 'dist/program')
  mkdirSync(join(path, 'src'), { recursive: true })
  cpSync(join(PROJECT, 'bin'), join(path, 'bin'), { recursive: true })
  symlinkSync(join(PROJECT, 'node_modules'), join(path, 'node_modules'))
  writeFileSync(join(path, 'package.json'), '{ "type": "module" }')
  writeFileSync(join(path, 'src/main.ts'), MAIN)
  say('one')
})

function say(word: string): void {
  writeFileSync(join(path, 'src/word.ts'), `export const word: string = '${word}'\n`)
}

function start(): Promise<string> {
  return new Promise(resolve => {
    execFile(process.execPath, [join(path, 'bin/start.mjs')], (_, stdout, stderr) =>
      resolve((stdout + stderr).trimEnd()),
    )
  })
}

test('an edited file is seen at the next start, also with its old size and time', async () => {
  assert.equal(await start(), 'one compiled 1')
  const file = join(path, 'src/word.ts')
  const { atime, mtime } = statSync(file)
  say('two')
  utimesSync(file, atime, mtime)
  assert.equal(await start(), 'two compiled 1')
  const { ctimeMs } = statSync(join(compiled, 'list.json'))
  assert.equal(await start(), 'two compiled 1')
  assert.equal(statSync(join(compiled, 'list.json')).ctimeMs, ctimeMs, 'compiled again')
})

test('stall-at-the-first-socket-error: a node names the sources of a stack only when it logs it', async () => {
  const main = `import { makeLog } from ${JSON.stringify(join(PROJECT, 'src/system/log.ts'))}
const { logger } = makeLog('info', 'n1')
const { stack = '' } = new Error('where')
console.log(stack.split('\\n')[1])
logger.error({ stack }, 'a bug')
`
  writeFileSync(join(path, 'src/main.ts'), main)
  const lines = (await start()).split('\n')
  assert.match(lines.find(line => line.startsWith('    at ')) ?? '', /dist.program.main-/)
  assert.match(lines.find(line => line.includes('a bug')) ?? '', /src.main.ts:3:/)
})

test('damaged files are compiled again', async () => {
  await start()
  for (const name of readdirSync(compiled)) {
    truncateSync(join(compiled, name), 10)
    assert.equal(await start(), 'one compiled 1', name)
    appendFileSync(join(compiled, name), '}')
    assert.equal(await start(), 'one compiled 1', name)
  }
})

test('where nothing can be written, the sources run as they are', async () => {
  writeFileSync(join(path, 'dist'), '')
  assert.equal(await start(), 'one as it is 1')
})

test('starts at the same time do not disturb each other', async () => {
  const words = await Promise.all(Array.from({ length: 4 }, start))
  assert.deepEqual(words, Array(4).fill('one compiled 1'))
})

test('a package that was not built says so', async () => {
  rmSync(join(path, 'src'), { recursive: true })
  assert.match(await start(), /^slotcast: .* has no compiled program.*--ignore-scripts$/)
})
