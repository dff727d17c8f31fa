// `slotcast backup` and `slotcast restore` in the test's own process, which saves half a second of CPU time each.
//
// One command runs at a time. Connections are kept between them, so a test of logins needs a real process.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mock } from 'node:test'
import { Command } from 'commander'
import { addBackupCommands } from '../../../src/cli/backup/command.ts'

export type Ended = { readonly code: number; readonly stdout: string; readonly stderr: string }

export async function command(...words: readonly string[]): Promise<Ended> {
  const program = new Command('slotcast').exitOverride()
  addBackupCommands(program)
  const [stdout, stderr] = [capture(process.stdout), capture(process.stderr)]
  const ended = { code: 0, stdout: '', stderr: '' }
  try {
    await program.parseAsync(words, { from: 'user' })
  } finally {
    Object.assign(ended, { code: process.exitCode ?? 0, stdout: stdout(), stderr: stderr() })
    process.exitCode = undefined
  }
  return ended
}

/** The `--json` of a command that must succeed. */
export async function jsonOf(...words: readonly string[]) {
  const { code, stdout, stderr } = await command(...words, '--json')
  assert.equal(code, 0, `${words.join(' ')}: ${stderr}${stdout}`)
  return JSON.parse(stdout)
}

/** @returns what ends it, and gives the text */
function capture(stream: NodeJS.WriteStream): () => string {
  const write = stream.write.bind(stream) as (...args: unknown[]) => boolean
  let text = ''
  // The test runner sends its reports as bytes.
  const mocked = mock.method(stream, 'write', (chunk: unknown, ...more: unknown[]) => {
    if (typeof chunk !== 'string') return write(chunk, ...more)
    text += chunk
    return true
  })
  const listeners = stream.listeners('error')
  return () => {
    mocked.mock.restore()
    for (const listener of stream.listeners('error'))
      if (!listeners.includes(listener)) stream.off('error', listener as () => void)
    return text
  }
}

/** Runs a line that begins with `slotcast`, split into words by a shell. */
export function pasted(line: string): Promise<Ended> {
  const words = execFileSync('sh', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' }).split(
    '\0',
  )
  return command(...words.slice(words.indexOf('slotcast') + 1, -1))
}
