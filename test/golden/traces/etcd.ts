// etcd's Raft library, for its test data.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { tmpdir } from 'node:os'

const MODULE = 'go.etcd.io/raft/v3@v3.6.0'
const SUM = 'h1:5NtvbDVYpnfZWcIHgGRk9DyzkBIXOi8j+DDp1IcnUWQ='

/** @returns its folder in Go's cache of modules */
export function fetchEtcdRaft(): string {
  const args = ['mod', 'download', '-json', MODULE]
  const { Dir, Sum } = JSON.parse(execFileSync('go', args, { cwd: tmpdir(), encoding: 'utf8' }))
  assert.equal(Sum, SUM)
  return Dir
}
