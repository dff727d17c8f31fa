// Runs the program of a framework, and reads what it says of each flow.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

/** Far over what the longest program needs: machines that test are busy. */
const RUN_MS_MAX = 600_000
const LINES_KEPT = 60
const VERDICT = /^(ok|failed) ([\w-]+)(?:: (.*))?$/

/**
 * Runs `command` with the names of `flows` as arguments, and then ends the processes that it left behind.
 * @returns the faults: one for each flow that failed or was not reported, then the program's last lines
 */
export async function runFlows(
  command: readonly string[],
  flows: readonly string[],
  environment: object,
): Promise<string[]> {
  const [file = '', ...args] = command
  // In a process group of its own, which its workers share.
  const child = spawn(file, [...args, ...flows], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...environment },
    detached: true,
  })
  const endGroup = () => killGroup(child.pid)
  const unreported = new Set(flows)
  const faults: string[] = []
  const printed: string[] = []
  const take = (line: string) => {
    const [, verdict, flow = '', reason] = VERDICT.exec(line) ?? []
    if (verdict === 'failed') faults.push(`${flow}: ${reason}`)
    if (verdict !== undefined) unreported.delete(flow)
    else if (printed.push(line) > LINES_KEPT) printed.shift()
  }
  createInterface(child.stdout).on('line', take)
  createInterface(child.stderr).on('line', take)
  const timer = setTimeout(endGroup, RUN_MS_MAX)
  child.once('exit', endGroup)
  process.once('exit', endGroup)
  const [code, signal] = await once(child, 'close').finally(() => {
    clearTimeout(timer)
    process.off('exit', endGroup)
  })
  for (const flow of unreported) faults.push(`${flow}: not reported`)
  if (code !== 0) faults.push(`the program ended with ${signal ?? code}`)
  return faults.length > 0 ? [...faults, ...printed] : []
}

export function killGroup(leader: number | undefined): void {
  try {
    if (leader !== undefined) process.kill(-leader, 'SIGKILL')
  } catch {
    // No process of the group is left.
  }
}
