// The script beside the checkout that provides a real Kubernetes of one machine. `.ci/run` starts that.

import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { noEngine, ROOT } from '../compose/engine.ts'
import { HELM_MISSING, KUBECTL } from '../support/helm.ts'

const OUTPUT_BYTES_MAX = 64 * 1024 * 1024

export const TOOL: string = process.env.KUBERNETES_TOOL ?? join(ROOT, '../shared/tools/kubernetes')

/** @returns a command that runs `command` where services can be reached, and that does not outlive the script */
export function inside(...command: readonly string[]): string[] {
  return [TOOL, 'run', 'setpriv', '--pdeathsig', 'KILL', ...command]
}

/** @returns the output. The error of a failure has that too, and the exit code as `code` */
export async function run([file = '', ...args]: readonly string[], input = ''): Promise<string> {
  const running = promisify(execFile)(file, args, { maxBuffer: OUTPUT_BYTES_MAX })
  running.child.stdin?.on('error', () => {}).end(input)
  try {
    return (await running).stdout
  } catch (error) {
    error.message += error.stdout ?? ''
    throw error
  }
}

function answers(): boolean {
  return spawnSync(TOOL, ['run', KUBECTL, 'get', '--raw', '/readyz']).status === 0
}

/** Why the tests cannot run, or false: what node:test takes for `skip`. */
export const NO_KUBERNETES: string | false =
  HELM_MISSING || noEngine || (!answers() && `no Kubernetes answers; run ${TOOL} up`)
