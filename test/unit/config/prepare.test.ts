// cluster/prepare decides whether clients of the compose file need a password.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'

const ROOT = join(import.meta.dirname, '../../..')

/** @returns what it warns of */
function prepare(directory: string, env: Record<string, string>): string {
  const run = spawnSync(join(ROOT, 'cluster/prepare'), [directory], {
    cwd: ROOT,
    env: { PATH: process.env['PATH'], ...env },
    encoding: 'utf8',
  })
  assert.equal(run.status, 0, run.stderr)
  return run.stderr
}

function access(env: Record<string, string>): unknown {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-prepare-'))
  try {
    assert.equal(prepare(directory, env), '')
    assert.ok(existsSync(join(directory, 'peer-secret')))
    const { node } = parse(readFileSync(join(directory, 'access.yaml'), 'utf8'))
    return { ...node.security, password_file: node.security.password_file.replace(directory, '') }
  } finally {
    rmSync(directory, { recursive: true })
  }
}

const open = { open: true, password_file: '' }
const closed = { password_file: '/password' }

test('clients need a password unless only this machine reaches the ports', () => {
  assert.deepEqual(access({ SLOTCAST_PUBLISH: '127.0.0.1' }), open)
  assert.deepEqual(access({ SLOTCAST_PUBLISH: '[::1]' }), open)
  for (const address of ['0.0.0.0', '10.0.0.1', '[::]', '', '127.0.0.1.example.org'])
    assert.deepEqual(access({ SLOTCAST_PUBLISH: address }), closed, address)
})

test('a password that is given counts everywhere', () => {
  assert.deepEqual(access({ SLOTCAST_PUBLISH: '127.0.0.1', SLOTCAST_PASSWORD: 'secret' }), closed)
})

test('a cluster without a password is not shut without a word', () => {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-prepare-'))
  const header = readFileSync(join(ROOT, 'docker-compose.yml'), 'utf8')
  try {
    for (const change of [{ SLOTCAST_PUBLISH: '0.0.0.0' }, { SLOTCAST_PASSWORD: 'late' }]) {
      const local = { SLOTCAST_PUBLISH: '127.0.0.1' }
      assert.equal(prepare(directory, local), '')
      const warning = prepare(directory, { ...local, ...change })
      assert.match(warning, /^WARNING: clients need a password .* all clients are refused until/)
      const command = /docker compose exec .*/.exec(warning)?.[0] ?? 'none'
      assert.ok(header.includes(command.replaceAll(directory, '/etc/slotcast')), command)
    }
  } finally {
    rmSync(directory, { recursive: true })
  }
})

test('the password file gets no invisible characters, and no name of a variable', t => {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-prepare-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const given = (password: string) => ({
    SLOTCAST_PUBLISH: '127.0.0.1',
    SLOTCAST_PASSWORD: password,
  })
  assert.throws(() => prepare(directory, given(`\${PASSWORD}`)), /is the name of a variable/)
  assert.match(
    prepare(directory, given('\ufeffpà $x y\u00a0 \r')),
    /^WARNING: SLOTCAST_PASSWORD has/,
  )
  assert.equal(readFileSync(join(directory, 'password'), 'utf8'), 'pà $x y\n')
  assert.deepEqual(access({ SLOTCAST_PUBLISH: '127.0.0.1\r', SLOTCAST_PASSWORD: '\r' }), open)
})
