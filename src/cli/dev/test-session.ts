// `slotcast dev --json`: a temporary cluster that a test library controls with lines of JSON.
//
// The system closes standard input however the test's process ends, and then the cluster stops.

import { createInterface } from 'node:readline'
import { slotOf } from '../../base/slot.ts'
import { UsageError } from '../../client/errors.ts'
import type { Answer, Killed, Started, TestNode } from '../../testing/protocol.ts'
import { reservePorts } from './free-ports.ts'
import { LeaderKiller } from './leader-killer.ts'
import type { LocalNode } from './local-cluster.ts'
import { Supervisor } from './supervisor.ts'
import { temporaryDirectory } from './temporary-directory.ts'
import { isStop, keyOf, optionsOf, parseRequest, type TestOptions } from './test-requests.ts'

/** How much of the output is kept for an error. */
const OUTPUT_CHARS = 4000

export class TestSession {
  #supervisor: Supervisor | null = null
  #killer: LeaderKiller | null = null
  /** Settles when no node is left. */
  #nodesEnded: Promise<unknown> = Promise.resolve()
  #isEnding = false
  #output = ''

  /** Answers requests in their order until the input ends, and then ends the process. */
  serve(): void {
    // The reader may exit before the nodes do.
    for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})
    let last = Promise.resolve()
    createInterface({ input: process.stdin })
      .on('line', line => {
        const request = parseRequest(line)
        if (isStop(request)) void this.#end(0)
        else last = last.then(() => this.#answer(request))
      })
      .on('close', () => this.#end(0))
      .on('error', () => this.#end(0))
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
      process.on(signal, () => this.#end(0))
  }

  async #answer(request: unknown): Promise<void> {
    const answer = await this.#run(request).then(
      (result): Answer<Started | Killed> => ({ ok: true, ...result }),
      error => this.#failureOf(error),
    )
    if (this.#isEnding) return
    await new Promise(written => process.stdout.write(`${JSON.stringify(answer)}\n`, written))
    if (this.#killer === null) await this.#end(1)
  }

  async #run(request: unknown): Promise<Started | Killed> {
    if (this.#killer === null) return this.#start(optionsOf(request))
    return { node: await this.#killer.kill(slotOf(keyOf(request))) }
  }

  #failureOf(error: Error): Answer<never> {
    if (error instanceof UsageError) return { ok: false, code: 'usage', error: error.message }
    return { ok: false, code: 'failed', error: `${error.message}\n${this.#output}`.trimEnd() }
  }

  async #start(options: TestOptions): Promise<Started> {
    const { base: portBase } = await reservePorts(options.nodes)
    const dataDir = temporaryDirectory()
    // The settings of the user's own cluster must not reach that of a test.
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('SLOTCAST_'))
    const ready = Promise.withResolvers<readonly LocalNode[]>()
    const supervisor = new Supervisor({
      nodes: options.nodes,
      cluster: options.slots,
      dataDir,
      portBase,
      host: '127.0.0.1',
      restart: true,
      temporary: true,
      environment: { ...Object.fromEntries(inherited), ...options.env },
      say: line => this.#say(line),
      onReady: ready.resolve,
    })
    this.#supervisor = supervisor
    const fail = (why: string): void => ready.reject(new Error(`the Slotcast cluster ${why}`))
    this.#nodesEnded = supervisor.run().catch(error => {
      if (this.#killer === null) fail(`did not start: ${error.message}`)
      else this.#say(error.message)
    })
    setTimeout(fail, options.timeoutMs, `was not ready after ${options.timeoutMs} ms`)
    const nodes = (await ready.promise).map(describeNode)
    this.#killer = new LeaderKiller(supervisor, nodes, options)
    const { password } = options
    const login = password === null ? '' : `default:${encodeURIComponent(password)}@`
    const redisUrl = `redis://${login}${nodes[0]?.host}:${nodes[0]?.port}`
    return { dataDir, seeds: nodes.map(node => node.grpcAddress), redisUrl, nodes }
  }

  #say(line: string): void {
    this.#output = `${this.#output}${line}\n`.slice(-OUTPUT_CHARS)
    process.stderr.write(`${line}\n`)
  }

  async #end(code: number): Promise<void> {
    if (this.#isEnding) return
    this.#isEnding = true
    this.#supervisor?.stop()
    await this.#nodesEnded
    // A request that is under way would keep the process alive.
    process.exit(code)
  }
}

function describeNode({ name, listen, advertise, log }: LocalNode): TestNode {
  return {
    name,
    ...listen.resp,
    grpcAddress: advertise.grpc,
    httpUrl: `http://${advertise.admin}`,
    logFile: log,
  }
}
