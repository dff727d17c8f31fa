// `slotcast ctl` without a cluster: addresses, contexts, completion, what a start loads, and nodes of an older build.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { AdminServiceGetHealthResponse } from '../../src/gen/slotcast/v1/admin_service.ts'
import { GetTopologyResponse } from '../../src/gen/slotcast/v1/cluster_service.ts'
import { prefixed } from '../../src/grpc/grpc-message.ts'
import { ENCODINGS } from '../support/encodings.ts'
import { variants } from '../support/full.ts'
import { BIN, type Environment, NO_TERMINAL, run, SLOTCAST, Terminal } from './ctl-process.ts'

const patience = { timeout: 120_000 }
const directory = mkdtempSync(join(tmpdir(), 'slotcast-ctl-'))
after(() => rmSync(directory, { recursive: true, force: true }))

/** Answers as a node that knows neither queues nor findings, and keeps the last login that it saw. */
async function oldNode(nodeId: string) {
  const topology = { nodeId, shards: [{ shardId: 1, leaderNodeId: nodeId }] }
  const answers: Record<string, Uint8Array> = {
    GetTopology: GetTopologyResponse.encode(GetTopologyResponse.create({ topology })).finish(),
    GetHealth: AdminServiceGetHealthResponse.encode(
      AdminServiceGetHealthResponse.create({ healthy: true }),
    ).finish(),
  }
  const node = { address: '', login: '' }
  const server = createServer().on(
    'stream',
    (stream, { ':path': path = '', authorization = '' }) => {
      node.login = atob(authorization.replace('Basic ', ''))
      const answer = answers[path.split('/')[2] ?? '']
      stream.resume().on('error', () => {})
      stream.respond({ ':status': 200 }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': answer ? '0' : '12' }))
      stream.end(answer && prefixed(answer))
    },
  )
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  node.address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  return node
}

const nodes = { one: await oldNode('one'), two: await oldNode('two') }
const { one, two } = nodes
const NOBODY = '127.0.0.1:1'

const ctl = (words: string, environment: Environment = {}) =>
  run([SLOTCAST, 'ctl', ...words.split(' ')], environment)

async function refused(words: string, environment: Environment, says: RegExp): Promise<void> {
  const { code, stderr } = await ctl(words, environment)
  assert.match(stderr, says)
  assert.equal(code, 1)
}

test('of several addresses, the first that answers is asked', patience, async () => {
  const { stdout } = await ctl('topology', {
    SLOTCAST_ADDRESS: `${NOBODY}, ${two.address},${one.address}`,
  })
  assert.equal(JSON.parse(stdout).nodeId, 'two')
  await refused(
    `health --address ${NOBODY},127.0.0.1:2`,
    {},
    /works:\n.*:1: connection refused\n.*:2: connection refused\n$/,
  )
  await refused(
    'health --address redis://ann:hunter2@host:7001',
    {},
    /^slotcast: --address takes no login(?!.*hunter2)/,
  )
  await refused('health --address 7101', {}, /--address is not host:port/)
})

test(
  'health works with an older build, and other commands say what they lack',
  patience,
  async () => {
    const { code, stdout } = await ctl(`health --address ${one.address}`)
    assert.match(stdout, /^The cluster is healthy.*\nNote: the groups are not checked: .*too old/)
    assert.equal(code, 0)
    await refused(`streams --address ${one.address}`, {}, /its build is too old for this command/)
  },
)

test(
  'flags come before the environment, and that before a context, whose login stays with it',
  patience,
  async () => {
    const home = { XDG_CONFIG_HOME: join(directory, 'precedence') }
    const asked = async (flags: string, environment: Environment = {}): Promise<string> => {
      const { stdout } = await ctl(`topology ${flags}`.trim(), { ...home, ...environment })
      const name: keyof typeof nodes = JSON.parse(stdout).nodeId
      return `${name} ${nodes[name].login}`.trim()
    }
    writeFileSync(join(directory, 'password'), 'sesame\n')
    await ctl(
      `context add a --address ${one.address} --user ann --password-file ${directory}/password`,
      home,
    )
    await ctl(`context add b --address ${two.address}`, {
      ...home,
      SLOTCAST_USER: 'eve',
      SLOTCAST_PASSWORD: 'other',
    })
    const file = join(home.XDG_CONFIG_HOME, 'slotcast/contexts.json')
    assert.equal(statSync(file).mode & 0o777, 0o600)
    assert.doesNotMatch(readFileSync(file, 'utf8'), /sesame|other|eve/)

    assert.equal(await asked('', { SLOTCAST_ADDRESS: '' }), 'one ann:sesame')
    assert.equal(await asked('', { SLOTCAST_PASSWORD: 'new' }), 'one ann:new')
    assert.equal(await asked('', { SLOTCAST_CONTEXT: 'b' }), 'two')
    assert.equal(await asked('', { SLOTCAST_CONTEXT: 'a', SLOTCAST_ADDRESS: two.address }), 'two')
    assert.equal(
      await asked('--context a', { SLOTCAST_ADDRESS: two.address, SLOTCAST_PASSWORD: 'new' }),
      'one ann:sesame',
    )
    assert.equal(await asked(`--context a --address ${two.address}`), 'two')
    await refused('topology --user bob', home, /--user bob needs a password/)

    await ctl('context use b', home)
    assert.match((await ctl('context list', home)).stdout, /\n {2}a .* ann .*\n\* b /)
    await refused(`context add b --address ${one.address}`, home, /exists: --force/)
    await ctl('context remove b', home)
    assert.equal(JSON.parse((await ctl('context show a --json', home)).stdout).current, false)
    await refused('health --context b', home, /there is no context b; .* has a\n/)

    const edited = `{\n\u00a0"current": "a",\n"contexts": { "a": { "address": "${one.address} ", "tls": "no" } }\n}\n`
    for (const encode of Object.values(ENCODINGS)) {
      writeFileSync(file, encode(edited))
      assert.equal(await asked(''), 'one')
    }
    writeFileSync(file, '{ "contexts": { "a": { "address": "h:1", "password": "hunter2" } } }')
    await refused('health', home, /contexts.json: context a: password is not one of(?!.*hunter2)/)
    writeFileSync(file, '{ "password": hunter2 }')
    await refused(
      'context list',
      home,
      /^slotcast: .*contexts.json: it is not valid JSON(?!.*hunter2).*\n$/,
    )
    assert.equal(await asked(`--address ${one.address}`), 'one')
  },
)

/** What is typed, and the one word that the shell must make of its end. */
const COMPLETIONS = [
  ['slotcast ver', 'verify'],
  ['slotcast backup ver', 'verify'],
  ['slotcast ctl str', 'streams'],
  ['slotcast ctl --user top --json pen', 'pending'],
  ['slotcast ctl streams --so', '--sort'],
  ['slotcast ctl streams --sort by', 'bytes'],
  ['slotcast ctl tail --add', '--address'],
  ['slotcast ctl context use pr', 'production'],
  ['slotcast ctl health --context pr', 'production'],
  [`slotcast ctl --cacert ${BIN}/sta`, `${BIN}/start.mjs`],
  ['slotcast completion fi', 'fish'],
] as const

const SHELLS = {
  bash: ['bash --norc', 'source <(slotcast completion bash)'],
  zsh: ['zsh -f', 'autoload -U compinit; compinit -D -u; source <(slotcast ctl completion zsh)'],
  fish: ['fish --no-config', 'slotcast completion fish | source'],
} as const

for (const [shell, [start, load]] of variants(Object.entries(SHELLS))) {
  const isMissing = spawnSync(shell, ['--version']).error !== undefined
  const skip = isMissing ? `${shell} is not installed` : NO_TERMINAL
  test(`${shell} completes commands, flags, values, files and contexts`, {
    ...patience,
    skip,
  }, async t => {
    const home = { HOME: join(directory, shell), TERM: 'dumb' }
    await ctl(`context add production --address ${NOBODY}`, home)
    const terminal = new Terminal(24, 400, start.split(' '), home)
    t.after(() => terminal.child.stdin.end())
    const made = () => [...terminal.stdout.matchAll(/<(\d+):(\S*)>/g)].map(found => found[2])
    // Keys that come before the prompt are not read by the line editor, so each line waits for it.
    const prompts = () => terminal.stdout.split('ready:').length - 1
    const prompt =
      shell === 'fish' ? `function fish_prompt; printf '%s:' ready; end` : `PS1=ready''':'''`
    terminal.send({ keys: `${load}; ${prompt}\n` })
    for (const [i, [typed]] of COMPLETIONS.entries()) {
      await terminal.until(
        () => prompts() > 0 && made().length === i && /ready:(?!.*<\d+:)/s.test(terminal.stdout),
      )
      // Ctrl-A goes to the start of the line, where printf is put before the completed words.
      const skipped = '%.0s'.repeat(typed.split(' ').length - 1)
      terminal.send({ keys: `${typed}\t\x01printf '${skipped}<${i}'':%s>\\n' \n` })
    }
    await terminal.until(() => made().length === COMPLETIONS.length)
    assert.deepEqual(
      made(),
      COMPLETIONS.map(([, word]) => word),
    )
  })
}

test('a start loads no grpc-js and little else, and checks few files', patience, async () => {
  const spy = join(directory, 'spy.cjs')
  writeFileSync(
    spy,
    `const urls = []
    require('node:module').registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) })
    process.on('exit', () => console.error(JSON.stringify({ urls, builtIn: process.moduleLoadList })))`,
  )
  for (const command of ['--help', 'health', 'status', 'streams']) {
    const { stderr } = await ctl(`${command} --address ${one.address}`, {
      NODE_OPTIONS: `--require "${spy}"`,
    })
    const loaded: { urls: string[]; builtIn: string[] } = JSON.parse(
      stderr.trim().split('\n').at(-1) ?? '',
    )
    const files = loaded.urls.filter(url => url.startsWith('file:')).map(url => fileURLToPath(url))
    assert.deepEqual(
      files.filter(path => !/dist.ctl.|bin.start.mjs$/.test(path)),
      [],
      command,
    )
    const bytes = files.reduce((sum, path) => sum + statSync(path).size, 0)
    assert.ok(
      bytes > 50_000 && bytes < (command === '--help' ? 200_000 : 700_000),
      `${command}: ${bytes} bytes`,
    )
    // The first comes with an `import` of node:fs, the second with one of node:http.
    assert.deepEqual(
      loaded.builtIn.filter(name => /fs\/streams|undici/.test(name)),
      [],
      command,
    )
  }
  const { states } = JSON.parse(readFileSync(join(BIN, '../dist/ctl/list.json'), 'utf8'))
  assert.ok(Object.keys(states).length < 250, `${Object.keys(states).length} files`)
})
