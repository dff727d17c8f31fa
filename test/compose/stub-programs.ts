// Builds and starts the programs of examples/stubs.

import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { promisify } from 'node:util'
import { binaryPath, has } from '../compat/redis-clients/client.ts'
import { ONLY_FULL } from '../support/full.ts'
import {
  makePythonStubs,
  missingPythonStubs,
  PYTHON,
  PYTHON_EXAMPLE,
} from '../support/python-stubs.ts'
import { ROOT } from './engine.ts'

const RUST_EXAMPLE = join(ROOT, 'examples/stubs/rust')
const RUST_TARGET = binaryPath('stubs')

export type Role = 'produce' | 'consume' | 'subscribe' | 'work'
type Start = (nodes: readonly string[], role: Role, key: string) => ChildProcessWithoutNullStreams

export type StubExample = {
  readonly name: string
  /** False, or why the example's test is skipped. */
  missing(): string | false
  build(t: TestContext): Promise<Start>
}

const python: StubExample = {
  name: 'Python',
  missing: missingPythonStubs,
  async build(t) {
    const options = { cwd: PYTHON_EXAMPLE, env: { ...process.env, PYTHONPATH: makePythonStubs(t) } }
    return (nodes, role, key) =>
      role === 'work'
        ? spawn(PYTHON, ['worker.py', nodes[0] as string, key], options)
        : spawn(PYTHON, ['streams.py', nodes.join(), role, key], options)
  },
}

const rust: StubExample = {
  name: 'Rust',
  missing: () =>
    ONLY_FULL ||
    (!(has('cargo', 'clippy', '--version') && has('protoc', '--version')) &&
      'cargo, Clippy or protoc is missing'),
  async build({ signal }) {
    const env = { ...process.env, CARGO_TARGET_DIR: RUST_TARGET }
    // The lowest priority leaves the CPU to the clusters, which lose their leaders without it.
    const cargo = (...args: string[]) =>
      promisify(execFile)('nice', ['-n19', 'cargo', ...args], { cwd: RUST_EXAMPLE, env, signal })
    await cargo('fmt', '--check')
    await cargo('clippy', '--locked', '--', '--deny=warnings')
    await cargo('build', '--locked')
    return (nodes, role, key) => spawn(join(RUST_TARGET, 'debug/stubs'), [nodes.join(), role, key])
  },
}

export const STUB_EXAMPLES: readonly StubExample[] = [python, rust]
