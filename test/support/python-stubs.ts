// Makes the stubs that examples/stubs/python imports, with Debian's protoc and for Debian's Python.

import { execFileSync, spawnSync } from 'node:child_process'
import { globSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'

export const PYTHON = '/usr/bin/python3'
export const PYTHON_EXAMPLE = join(import.meta.dirname, '../../examples/stubs/python')
const PLUGIN = '/usr/bin/grpc_python_plugin'
const PROTO = join(import.meta.dirname, '../../proto')

/** False, or why tests that need the stubs are skipped. */
export function missingPythonStubs(): string | false {
  const tools = [
    spawnSync(PYTHON, ['-c', 'import grpc, google.protobuf']),
    spawnSync('protoc', ['--version']),
    spawnSync(PLUGIN),
  ]
  return (
    tools.some(({ status }) => status !== 0) && 'grpcio, protoc or its plugin for Python is missing'
  )
}

/** @returns the folder for PYTHONPATH */
export function makePythonStubs(t: TestContext): string {
  const stubs = mkdtempSync(join(tmpdir(), 'slotcast-stubs-'))
  t.after(() => rmSync(stubs, { recursive: true }))
  const outputs = [
    `--python_out=${stubs}`,
    `--grpc_out=${stubs}`,
    `--plugin=protoc-gen-grpc=${PLUGIN}`,
  ]
  execFileSync('protoc', [...outputs, ...globSync('slotcast/v1/*.proto', { cwd: PROTO })], {
    cwd: PROTO,
  })
  return stubs
}
