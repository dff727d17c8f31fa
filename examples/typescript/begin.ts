// What every example begins with: its arguments, a client, and names that no other run has.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect } from 'slotcast/client'

const HOUR_MS = 3_600_000
const AT_ONCE = 100

export type Run = {
  readonly client: Client
  readonly count: number
  /**
   * Runs beside each other, and after one that was killed, do not see each other's data.
   *
   * @param companion what the broker adds to the key for a stream of its own, such as `later`
   */
  name(base: string, companion?: string): string
  /** Deletes what was named. */
  end(): Promise<void>
}

/** `[address] [count]`. Without a cluster there the process ends with one line. */
export async function begin(usualCount: number): Promise<Run> {
  const [seed = '127.0.0.1:7101', text = String(usualCount)] = process.argv.slice(2)
  const client = await connectTo(seed)
  if (!/^\d{1,9}$/.test(text)) fail(`the count must be a whole number from 0 on, not ${text}`)
  const names: string[] = []
  // A run that is killed deletes nothing: its data lives for an hour.
  const expire = () => Promise.all(names.map(name => client.keys.expire(name, HOUR_MS)))
  const timer = setInterval(() => expire().catch(() => {}), 250)
  return {
    client,
    count: Number(text),
    name(base, companion) {
      const key = `${base}:${run}`
      names.push(key)
      if (companion !== undefined) names.push(`{${key}}:${companion}`)
      return key
    },
    async end() {
      clearInterval(timer)
      await client.keys.delete(names)
      await client.close()
    },
  }
}

/** Does `work` for 0, 1, … up to `count`, a hundred at a time: they go to the cluster together. */
export async function each(count: number, work: (i: number) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += AT_ONCE) {
    const length = Math.min(AT_ONCE, count - from)
    await Promise.all(Array.from({ length }, (_, i) => work(from + i)))
  }
}

/** Waits until `holds`. */
export async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await sleep(20)
}

const run = `${Date.now().toString(36)}-${process.pid}`

/** Without a cluster there the process ends with one line. */
export async function connectTo(seed: string): Promise<Client> {
  try {
    // For TLS, this names the file with the authority that signs the nodes' certificates.
    const {
      SLOTCAST_CACERT: file,
      SLOTCAST_USER: username,
      SLOTCAST_PASSWORD: password,
    } = process.env
    return await connect({
      seeds: [seed],
      ...(file && { tls: { ca: readFileSync(file) } }),
      ...(username && { username }),
      ...(password && { password }),
    })
  } catch (error) {
    return fail((error as Error).message)
  }
}

function fail(text: string): never {
  console.error(text)
  process.exit(1)
}
