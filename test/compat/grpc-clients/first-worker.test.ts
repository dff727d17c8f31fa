// The programs of docs/first-worker.md: the worker of each language does the jobs of another language's producer,
// and in the full run those of all producers. The default run takes TypeScript and Python.

import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { startCluster } from '../../../src/testing/cluster.ts'
import { fullTest, IS_FULL, variants } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { buildGo, GO_CLIENT, go, runIn } from './languages/go.ts'
import { javaCommand } from './languages/java.ts'
import { CLIENT_PYTHON, python } from './languages/python.ts'
import { installTypescript } from './languages/typescript.ts'
import { chosenLanguages } from './languages.ts'
import '../../support/node-exits.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../../docs/first-worker.md'), 'utf8')
const FILES = [...PAGE.matchAll(/```\w+\n((?:\/\/|#) (\S+)\n.*?)```/gs)]

/** Each makes a command of a file of the page. */
const RUNNERS = {
  typescript: { ending: '.mjs', commandOf: path => [process.execPath, path] },
  python: { ending: '.py', commandOf: path => [CLIENT_PYTHON, path] },
  go: { ending: '/main.go', commandOf: path => [buildGo(path)] },
  // A JVM reports SIGTERM in its status, even after its shutdown hooks.
  java: { ending: '.java', commandOf: javaCommand, status: 143 },
}

fullTest('the Go files of the page make one module, by its commands', { skip: go.missing() }, t => {
  const module = mkdtempSync(join(tmpdir(), 'slotcast-first-worker-'))
  t.after(() => rmSync(module, { recursive: true }))
  const files = FILES.filter(file => file[2].endsWith('.go'))
  assert.equal(files.length, 2)
  for (const [, text, name] of files) {
    mkdirSync(dirname(join(module, name)), { recursive: true })
    writeFileSync(join(module, name), text)
  }
  const [, install] = /`(go mod init .*?)`/.exec(PAGE)
  runIn(module, ['sh', '-c', install.replace('CHECKOUT/clients/go', GO_CLIENT)])
  runIn(module, ['go', 'vet', './...'])
  assert.doesNotMatch(runIn(module, ['go', 'list', '-deps', './...']), /opentelemetry/)
})

test('the programs of the page work together', { timeout: 600_000 }, async t => {
  const names = variants(chosenLanguages(t), 2).map(({ name }) => name)
  if (names.includes('python')) python.build()
  await using cluster = await startCluster({ nodes: 1 })
  const scratch = mkdtempSync(join(tmpdir(), 'slotcast-first-worker-'))
  t.after(() => rmSync(scratch, { recursive: true }))
  const programOf = (language, role) => {
    const { ending, commandOf } = RUNNERS[language]
    const [, text, name] = FILES.find(file => file[2].toLowerCase() === role + ending)
    const path = join(language === 'typescript' ? installTypescript() : scratch, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text.replace('127.0.0.1:7101', cluster.seeds[0]))
    return { command: commandOf(path), mail: /\w+@example\.com/.exec(text)?.[0] }
  }
  const all = names.map(name => programOf(name, 'producer'))
  const client = await cluster.connect()
  for (const [i, name] of names.entries()) {
    const producers = IS_FULL ? all : [all[(i + 1) % all.length]]
    for (const { command } of producers) execFileSync(command[0], command.slice(1))
    const [file, ...args] = programOf(name, 'worker').command
    const worker = spawn(file, args)
    t.after(() => worker.kill('SIGKILL'))
    let output = ''
    for (const stream of [worker.stdout, worker.stderr])
      stream.on('data', text => {
        output += text
      })
    const hasAll = () => producers.every(({ mail }) => output.includes(mail))
    await until(hasAll, `${name} sends every mail`, 30_000)
    worker.kill('SIGTERM')
    assert.deepEqual(await once(worker, 'close'), [RUNNERS[name].status ?? 0, null], output)
    assert.equal(await client.streams.length('mail'), 0)
  }
})
