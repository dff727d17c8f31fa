// Pastes the README's block of Compose commands into an interactive shell, and judges what the terminal shows.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { type Environment, Terminal } from '../integration/ctl-process.ts'
import { composeCommand, ROOT } from './engine.ts'
import { jobsIn } from './job-applications.ts'

/** Both start without the user's settings, so zsh takes a comment for arguments. */
const SHELLS = { bash: ['bash', '--norc', '-i'], zsh: ['zsh', '--no-rcs', '-i'] } as const

export function readmeBlock(): readonly string[] {
  const readme = readFileSync(join(ROOT, 'README.md'), 'utf8')
  const block = /^```sh\n(docker compose .*?)\n```$/ms.exec(readme)?.[1]
  assert.ok(block !== undefined, 'the README has a block of Compose commands')
  return block.split('\n')
}

/** Makes `docker compose` run `docker-compose`. @returns the PATH for it */
function pathWithCompose(directory: string): string {
  const { PATH = '' } = process.env
  if (composeCommand?.[0] === 'docker') return PATH
  const docker = execFileSync('sh', ['-c', 'command -v docker'], { encoding: 'utf8' }).trim()
  const script = `#!/bin/sh\n[ "$1" = compose ] && shift && exec docker-compose "$@"\nexec '${docker}' "$@"\n`
  writeFileSync(join(directory, 'docker'), script, { mode: 0o755 })
  return `${directory}:${PATH}`
}

/**
 * Sends all lines at once and without the marks of a paste, so a command that reads its input would swallow the rest.
 *
 * @returns how many jobs were done
 */
export async function pasteReadme(
  shell: keyof typeof SHELLS,
  project: string,
  signal: AbortSignal,
  lines = readmeBlock(),
): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-paste-'))
  const terminal = new Terminal(50, 200, SHELLS[shell], {
    ...(process.env as Environment),
    PATH: pathWithCompose(directory),
    COMPOSE_PROJECT_NAME: project,
    HISTFILE: join(directory, 'history'),
  })
  signal.addEventListener('abort', () => terminal.child.stdin.end())
  try {
    terminal.send({ keys: `cd '${ROOT}'; trap 'echo "failed with $?"' ERR; echo "ready $?"\n` })
    await terminal.until(() => /ready \d/.test(terminal.stdout))
    terminal.send({ keys: `${lines.join('\n')}\nexit\n` })
    return judge(stripVTControlCharacters((await terminal.ended).stdout))
  } finally {
    rmSync(directory, { recursive: true })
  }
}

function judge(screen: string): number {
  assert.doesNotMatch(screen, /failed with \d/)
  assert.match(screen, /The cluster is healthy/)
  assert.match(screen, /\nended 0 /)
  const counts = [...screen.matchAll(/jobs: (\d+) finished, (\d+) left, (\d+) dead/g)]
  const [beforeKill = 0, afterKill = 0, atEnd = 0] = counts.map(([, done]) => Number(done))
  assert.ok(beforeKill > 0 && afterKill > beforeKill, screen)
  assert.deepEqual(counts.at(-1)?.slice(2), ['0', '0'], screen)
  const logs = screen.split('\n').filter(line => /(producer|worker)\S* +\|/.test(line))
  const [added, done] = [jobsIn(logs, 'added'), jobsIn(logs, 'done')]
  assert.deepEqual([added.size, done], [atEnd, added], screen)
  return atEnd
}
