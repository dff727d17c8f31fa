// The load of `slotcast bench`: clients that keep commands in flight, follow redirects, and measure latencies.
//
// A client has `pipeline` calls. A free call takes the next key and is sent to the node that serves the key,
// with `frame` calls per write. When it is answered it is free again. With a fixed rate, the latency counts
// from the time at which the call was due, so a stall of the server is not hidden (coordinated omission).

import { createHistogram, type RecordableHistogram } from 'node:perf_hooks'
import { setTimeout as pause } from 'node:timers/promises'
import { getOrMake } from '../../base/get-or-make.ts'
import { unreachableText } from '../../base/listener.ts'
import type { Access } from '../access-flags.ts'
import {
  type BenchWire,
  findId,
  type WireCommand,
  type WireListener,
  type WireProtocol,
} from './protocol.ts'

export type LoadOptions = {
  readonly address: string
  readonly protocol: WireProtocol
  readonly mix: 'xadd' | 'group'
  readonly clients: number
  /** Commands in flight per client. */
  readonly pipeline: number
  /** Commands per write. 0: as many as are free. */
  readonly frame: number
  readonly valueBytes: number
  readonly keys: number
  readonly keyPrefix: string
  /** Seconds before the measurement begins. */
  readonly warmUpSeconds: number
  /** The run ends after this time, in seconds, or after `count` commands, whichever comes first. */
  readonly seconds: number
  readonly count: number
  /** Calls per second of all clients together. 0: no fixed rate. */
  readonly rate: number
  /** Absent: without TLS and without a login. */
  readonly access?: Access
}

export type CommandName = 'XADD' | 'XREADGROUP' | 'XACK'

export type LoadResult = {
  readonly seconds: number
  readonly commands: number
  readonly errors: number
  readonly redirects: number
  /** Error texts with their counts. */
  readonly errorTexts: ReadonlyMap<string, number>
  /** The latencies of each command, in microseconds. */
  readonly latencies: ReadonlyMap<CommandName, RecordableHistogram>
}

export const GROUP = 'bench'
const RETRY_MS = 100
const RATE_TICK_MS = 1
const DRAIN_MS = 5_000

type Call = {
  readonly tag: number
  key: number
  name: CommandName
  command: WireCommand
  /** Time at which it was sent or due, from performance.now(). */
  since: number
}

/** State that the clients of a run share. */
class Run {
  readonly options: LoadOptions
  readonly xadd: WireCommand[] = []
  readonly xreadgroup: WireCommand[] = []
  readonly keyNames: Buffer[] = []
  /** Address by key. Null: unknown, use the given address. */
  readonly routes: (string | null)[]
  latencies = new Map<CommandName, RecordableHistogram>()
  errorTexts = new Map<string, number>()
  commands = 0
  errors = 0
  redirects = 0
  begun = 0
  startedAt = 0
  isOver = false
  #nextKey = 0
  onCount: (() => void) | null = null

  constructor(options: LoadOptions) {
    this.options = options
    const { keys, keyPrefix, valueBytes, protocol } = options
    const value = Buffer.alloc(valueBytes, 'x')
    for (let i = 0; i < keys; i += 1) {
      const key = Buffer.from(keys === 1 ? keyPrefix : `${keyPrefix}:${i}`)
      this.keyNames.push(key)
      this.xadd.push(protocol.encode([...args('XADD'), key, ...args('* item'), value]))
      this.xreadgroup.push(
        protocol.encode([
          ...args(`XREADGROUP GROUP ${GROUP} worker COUNT 1 STREAMS`),
          key,
          ...args('>'),
        ]),
      )
    }
    this.routes = Array.from({ length: keys }, () => null)
  }

  nextKey(): number {
    const key = this.#nextKey
    this.#nextKey = key + 1 === this.options.keys ? 0 : key + 1
    return key
  }

  count(name: CommandName, ms: number): void {
    this.commands += 1
    const histogram = getOrMake(this.latencies, name, () => createHistogram())
    histogram.record(Math.max(1, Math.round(ms * 1000)))
    if (this.commands === this.options.count) this.onCount?.()
  }

  fail(text: string): void {
    this.errors += 1
    const kind = text.replaceAll(/\d+/g, 'N')
    this.errorTexts.set(kind, (this.errorTexts.get(kind) ?? 0) + 1)
  }

  /** Resets the counts at the end of the warm-up. */
  restart(now: number): void {
    this.latencies = new Map()
    this.errorTexts = new Map()
    this.commands = 0
    this.errors = 0
    this.redirects = 0
    this.begun = 0
    this.startedAt = now
  }

  forget(address: string): void {
    for (const [i, route] of this.routes.entries()) if (route === address) this.routes[i] = null
  }

  /** Time at which the next call is due. Without a fixed rate: now. */
  due(now: number): number {
    const { rate } = this.options
    return rate === 0 ? now : this.startedAt + (this.begun * 1000) / rate
  }
}

function args(text: string): Buffer[] {
  return text.split(' ').map(word => Buffer.from(word))
}

class BenchClient {
  readonly #run: Run
  readonly #calls: Call[] = []
  readonly #free: Call[] = []
  readonly #wires = new Map<string, BenchWire>()
  /** Connections with their calls, by address. */
  readonly #waiting = new Map<string, Call[]>()
  readonly #sent = new Map<string, Set<Call>>()
  #inFlight = 0
  #now = 0

  constructor(run: Run) {
    this.#run = run
    for (let tag = 0; tag < run.options.pipeline; tag += 1) {
      const call: Call = { tag, key: 0, name: 'XADD', command: Buffer.alloc(0), since: 0 }
      this.#calls.push(call)
      this.#free.push(call)
    }
  }

  get isIdle(): boolean {
    return this.#free.length === this.#calls.length
  }

  /** Starts all free calls that are due, and sends those that fill a frame. */
  fill(): void {
    const run = this.#run
    this.#now = performance.now()
    while (!run.isOver && this.#free.length > 0) {
      const due = run.due(this.#now)
      if (due > this.#now) break
      const call = this.#free.pop() as Call
      call.key = run.nextKey()
      call.name = 'XADD'
      call.command = run.xadd[call.key] as WireCommand
      call.since = due
      run.begun += 1
      this.#queue(call)
    }
    this.#flush()
  }

  close(): void {
    for (const wire of this.#wires.values()) wire.close()
  }

  #queue(call: Call): void {
    const address = this.#run.routes[call.key] ?? this.#run.options.address
    getOrMake(this.#waiting, address, () => []).push(call)
  }

  #flush(): void {
    const { frame, rate } = this.#run.options
    if (frame === 0 || rate > 0) {
      this.#flushRest()
      return
    }
    for (const [address, waiting] of this.#waiting) {
      let from = 0
      while (waiting.length - from >= frame) {
        this.#send(address, waiting.slice(from, from + frame))
        from += frame
      }
      if (from > 0) waiting.splice(0, from)
    }
    // Send an incomplete frame if no free call is left to fill it.
    if (this.#inFlight === 0 || this.#run.isOver) this.#flushRest()
  }

  #flushRest(): void {
    for (const [address, waiting] of this.#waiting) {
      if (waiting.length > 0) this.#send(address, waiting.splice(0))
    }
  }

  #send(address: string, calls: readonly Call[]): void {
    const commands: WireCommand[] = []
    const tags: number[] = []
    const sent = this.#sentTo(address)
    for (const call of calls) {
      commands.push(call.command)
      tags.push(call.tag)
      sent.add(call)
    }
    this.#inFlight += calls.length
    this.#wireTo(address).send(commands, tags)
  }

  #sentTo(address: string): Set<Call> {
    return getOrMake(this.#sent, address, () => new Set())
  }

  #wireTo(address: string): BenchWire {
    const { protocol, access } = this.#run.options
    return getOrMake(this.#wires, address, () =>
      protocol.connect(address, this.#listener(address), access),
    )
  }

  #listener(address: string): WireListener {
    const sent = this.#sentTo(address)
    const taken = (tag: number): Call => {
      const call = this.#calls[tag] as Call
      sent.delete(call)
      this.#inFlight -= 1
      return call
    }
    let now = 0
    return {
      done: (tag, bytes, from, to) => {
        if (now === 0) now = performance.now()
        this.#done(taken(tag), now, bytes, from, to)
      },
      moved: (tag, target) => {
        const call = taken(tag)
        this.#run.redirects += 1
        this.#run.routes[call.key] = target
        this.#send(target, [call])
      },
      failed: (tag, text) => this.#failed(taken(tag), text),
      batch: () => {
        now = 0
        this.fill()
      },
      broken: reason => {
        this.#wires.delete(address)
        this.#run.forget(address)
        for (const call of [...sent])
          this.#failed(taken(call.tag), brokenText(this.#run.options, address, reason))
      },
    }
  }

  #done(call: Call, now: number, bytes: Buffer, from: number, to: number): void {
    const run = this.#run
    run.count(call.name, now - call.since)
    if (run.options.mix === 'xadd' || call.name === 'XACK') {
      this.#free.push(call)
      return
    }
    call.since = now
    if (call.name === 'XADD') {
      call.name = 'XREADGROUP'
      call.command = run.xreadgroup[call.key] as WireCommand
      this.#queue(call)
      return
    }
    const id = findId(bytes, from, to)
    if (id === null) {
      this.#free.push(call)
      return
    }
    const key = run.keyNames[call.key] as Buffer
    call.name = 'XACK'
    call.command = run.options.protocol.encode([...args('XACK'), key, ...args(`${GROUP} ${id}`)])
    this.#queue(call)
  }

  /** A failed command is not repeated, because its outcome may be unknown. The call pauses and takes a new command. */
  #failed(call: Call, text: string): void {
    this.#run.fail(text)
    this.#run.routes[call.key] = null
    setTimeout(() => {
      this.#free.push(call)
      this.fill()
    }, RETRY_MS)
  }
}

/** Runs the load. `progress` gets the number of commands of each second. */
export async function runLoad(
  options: LoadOptions,
  progress: ((commands: number) => void) | null = null,
): Promise<LoadResult> {
  const run = new Run(options)
  await prepare(run)
  const clients = Array.from({ length: options.clients }, () => new BenchClient(run))
  run.startedAt = performance.now()
  const timers = [
    ...(options.rate > 0
      ? [setInterval(() => clients.forEach(client => void client.fill()), RATE_TICK_MS)]
      : []),
    ...(progress === null ? [] : [everySecond(run, progress)]),
  ]
  for (const client of clients) client.fill()
  // Without a warm-up, answers that arrive before a timer could fire count too.
  if (options.warmUpSeconds > 0) {
    await pause(options.warmUpSeconds * 1000)
    run.restart(performance.now())
  }
  await new Promise<void>(resolve => {
    run.onCount = resolve
    setTimeout(resolve, Math.min(options.seconds * 1000, 2 ** 31 - 1)).unref()
  })
  const seconds = (performance.now() - run.startedAt) / 1000
  // Later answers are not counted.
  const { commands, errors, redirects, errorTexts, latencies } = run
  run.restart(performance.now())
  run.isOver = true
  for (const timer of timers) clearInterval(timer)
  const until = performance.now() + DRAIN_MS
  while (performance.now() < until && !clients.every(client => client.isIdle)) await pause(10)
  for (const client of clients) client.close()
  return { seconds, commands, errors, redirects, errorTexts, latencies }
}

function everySecond(run: Run, progress: (commands: number) => void): NodeJS.Timeout {
  let before = 0
  return setInterval(() => {
    const now = run.commands
    progress(now >= before ? now - before : now)
    before = now
  }, 1000)
}

/** Finds the node of each key, and creates the groups if the mix needs them. */
async function prepare(run: Run): Promise<void> {
  const { protocol, mix, address } = run.options
  const wires = new Map<string, (command: WireCommand) => Promise<string | null>>()
  const open: BenchWire[] = []
  const ask = (target: string, command: WireCommand): Promise<string | null> =>
    getOrMake(wires, target, () => requester(run.options, target, open))(command)
  try {
    for (const [i, key] of run.keyNames.entries()) {
      const command =
        mix === 'group'
          ? protocol.encode([...args('XGROUP CREATE'), key, ...args(`${GROUP} $ MKSTREAM`)])
          : protocol.encode([...args('XLEN'), key])
      const target = await ask(address, command)
      if (target !== null) await ask(target, command)
      run.routes[i] = target ?? address
    }
  } finally {
    for (const wire of open) wire.close()
  }
}

/** Sends one command and waits for the answer. Resolves with the address of a redirect, or null. */
function requester(
  options: LoadOptions,
  address: string,
  open: BenchWire[],
): (command: WireCommand) => Promise<string | null> {
  let resolve: (moved: string | null) => void = () => {}
  let reject: (error: Error) => void = () => {}
  const listener: WireListener = {
    done: () => resolve(null),
    moved: (_tag, target) => resolve(target),
    failed: (_tag, text) =>
      text.startsWith('BUSYGROUP') ? resolve(null) : reject(new Error(text)),
    batch() {},
    broken: reason => reject(new Error(brokenText(options, address, reason))),
  }
  const wire = options.protocol.connect(address, listener, options.access)
  open.push(wire)
  return command =>
    new Promise((took, failed) => {
      resolve = took
      reject = failed
      wire.send([command], [0])
    })
}

function brokenText(options: LoadOptions, address: string, reason: string): string {
  return address === options.address
    ? `${address}: ${reason}`
    : unreachableText(address, reason, options.protocol.name)
}
