// Keeps the logs of a namespace's pods, which Kubernetes deletes with them, and notices containers that crash.

import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

const STATUS = '.status.containerStatuses[0]'
const LINE = `jsonpath={.metadata.name} {${STATUS}.restartCount} {${STATUS}.containerID}{"\\n"}`

export class PodLogs {
  /** The pods whose container has ended by itself, and was started again. */
  readonly restarted = new Set<string>()
  readonly #kubectl: readonly string[]
  readonly #children: ChildProcess[] = []

  constructor(kubectl: readonly string[], folder: string) {
    this.#kubectl = kubectl
    const containers = new Set<string>()
    const watch = this.#spawn(['get', 'pods', '--watch', '--output', LINE], 'pipe')
    createInterface(watch.stdout).on('line', line => {
      const [pod, restarts, container] = line.split(' ')
      if (Number(restarts) > 0) this.restarted.add(pod)
      if (!container || containers.has(container)) return
      containers.add(container)
      const file = openSync(join(folder, `${pod}.log`), 'a')
      this.#spawn(['logs', '--follow', pod], file)
      closeSync(file)
    })
  }

  close(): void {
    for (const child of this.#children) child.kill('SIGKILL')
    this.#children[0].stdout.destroy()
  }

  #spawn(args: readonly string[], output: 'pipe' | number): ChildProcess {
    const [file, ...first] = this.#kubectl
    const child = spawn(file, [...first, ...args], { stdio: ['ignore', output, 'ignore'] })
    this.#children.push(child)
    return child
  }
}
