// The memory limit of a process, from a tree of files like the kernel's.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { cgroupMemory } from '../../../src/config/cgroup.ts'

const CASES = [
  [
    'a slice above the service',
    '0::/a/b/c',
    { 'a/memory.max': 500, 'a/b/memory.max': 'max', 'a/b/c/memory.max': 900 },
    500,
  ],
  ['memory.high', '0::/a/b', { 'a/memory.high': 400, 'a/memory.max': 500 }, 400],
  ['the root of a container', '0::/init.scope', { 'memory.max': 300 }, 300],
  [
    'version 1',
    '5:cpu:/x\n4:memory:/a/b\n0::/',
    { 'memory/a/memory.limit_in_bytes': 700, 'memory/x/memory.limit_in_bytes': 1 },
    700,
  ],
  ['only a sibling has one', '0::/a/b', { 'a/c/memory.max': 1 }, Infinity],
  ['outside the namespace', '0::/../a', { 'memory.max': 1 }, Infinity],
  ['no cgroups', '', {}, Infinity],
]

for (const [name, membership, files, limit] of CASES)
  test(`the limit of cgroups: ${name}`, t => {
    const root = mkdtempSync(join(tmpdir(), 'slotcast-cgroup-'))
    t.after(() => rmSync(root, { recursive: true }))
    const write = (path, value) => {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), `${value}\n`)
    }
    write('proc/self/cgroup', membership)
    for (const [path, value] of Object.entries(files)) write(`sys/fs/cgroup/${path}`, value)
    assert.equal(cgroupMemory(root), limit)
  })
