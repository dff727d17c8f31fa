// Runs the flows that the arguments name, and reports each as ../../framework.ts describes.

import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'

/** Far over what any step needs: machines that test are busy. */
const WAIT_MS_MAX = 120_000
const FLOW_MS_MAX = 400_000
const POLL_MS = 50

/** Waits until `read` gives `wanted`. @throws with the last value otherwise */
export async function reaches(read, wanted) {
  const end = performance.now() + WAIT_MS_MAX
  for (let value = await read(); !isDeepStrictEqual(value, wanted); value = await read()) {
    if (performance.now() > end)
      throw new Error(`${read} is ${JSON.stringify(value)}, not ${JSON.stringify(wanted)}`)
    await sleep(POLL_MS)
  }
}

/** 0, 1, ... `count` - 1. */
export function numbers(count) {
  return Array.from({ length: count }, (_, i) => i)
}

/** What a flow opens. An `error` event of any of these objects fails the flow. */
class Scope {
  #closers = []
  #failure = Promise.withResolvers()

  constructor(name) {
    this.name = name
  }

  /** @returns `emitter`, which `close` ends after the flow */
  keep(emitter, close = () => emitter.close()) {
    emitter.on('error', this.#failure.reject)
    this.#closers.unshift(close)
    return emitter
  }

  async run(flow) {
    const timer = setTimeout(() => this.#failure.reject(new Error('no end')), FLOW_MS_MAX)
    const runAndClose = async () => {
      await flow(this)
      for (const close of this.#closers) await close()
    }
    await Promise.race([runAndClose(), this.#failure.promise]).finally(() => clearTimeout(timer))
  }
}

/**
 * Ends the process afterwards.
 * @param flows by name; they run side by side, and each gets a `Scope`
 * @param heavyFlows run one after the other, after the others, since they keep this process busy
 */
export async function runFlows(flows, heavyFlows = {}) {
  const report = async name => {
    try {
      await new Scope(name).run(flows[name] ?? heavyFlows[name])
      console.log(`ok ${name}`)
    } catch (error) {
      console.log(`failed ${name}: ${String(error.stack).replaceAll(/\s*\n\s*/g, ' ')}`)
    }
  }
  const names = process.argv.slice(2)
  await Promise.all(names.filter(name => !(name in heavyFlows)).map(report))
  for (const name of names.filter(name => name in heavyFlows)) await report(name)
  process.stdout.write('', () => process.exit(0))
}
