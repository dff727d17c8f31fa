// Only Slotcast can end a client for good. The node advertises the address of a proxy that fails for a while, and the
// workers, readers and waits of all libraries go on afterwards. SLOTCAST_CONTRACT_ONLY names one language.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type OutgoingHttpHeaders } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect } from '../../../src/client/index.ts'
import { LocalCluster, PATIENT } from '../../chaos/cluster.ts'
import { reservedPorts } from '../../support/ports.ts'
import { type Switchboard, startSwitchboard } from '../../support/switchboard.ts'
import { until } from '../../support/until.ts'
import { checkStreams } from './check.ts'
import { HOUR_MS } from './job-cases.ts'
import type { JobProgram } from './job-program.ts'
import { chosenLanguages, startPrograms } from './languages.ts'
import { Program } from './program.ts'

const GROUP = 'contract'
const ENTRIES_A_SECOND = '5'
const OUTAGE_MS = 2_000
/** It leaves room for a busy machine, but not for the minute after which gRPC gives up a silent connection. */
const RECOVERY_MS_MAX = 20_000
const START_MS_MAX = 60_000

const ANSWERS: Readonly<Record<string, OutgoingHttpHeaders>> = {
  'HTTP 404': { ':status': 404 },
  'HTTP 502': { ':status': 502 },
  UNIMPLEMENTED: { ':status': 200, 'content-type': 'application/grpc', 'grpc-status': 12 },
}

/** Closes the proxy's connections, and gives every call this answer for a while. */
async function refuse(proxy: Switchboard, nodePort: number, answer: OutgoingHttpHeaders) {
  const server = createServer().on('stream', stream => {
    stream.on('error', () => {})
    if (!stream.destroyed) stream.resume().respond(answer, { endStream: true })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  proxy.pointAt((server.address() as AddressInfo).port)
  proxy.cut()
  await sleep(OUTAGE_MS)
  proxy.pointAt(nodePort)
  proxy.cut()
  server.close()
}

/** Waits until the program has consumed an entry that it appends from now on, and has heard new messages. */
function readOn(program: Program, msMax: number): Promise<void> {
  const [[stream], [channel]] = [[...program.streams.values()], [...program.channels.values()]]
  const [appended, heard] = [stream.appended.size, channel.heard]
  const hasConsumed = (): boolean =>
    [...stream.appended.values()].slice(appended + 1).some(id => stream.settled.has(id))
  return program.until(
    'entries and messages',
    msMax,
    () => hasConsumed() && channel.heard > heard + 2,
  )
}

/** Begins the readers of TypeScript that its program lacks. @returns waits until both have got something new */
async function follow(client: Client): Promise<(admin: Client, text: string) => Promise<void>> {
  const tail = client.tail({ streams: ['log'] })
  const subscription = client.subscribe({ channels: ['news'] })
  await Promise.all([tail.ready, subscription.ready])
  const seen = new Set<string>()
  let fault: unknown = null
  const readEntries = async (): Promise<void> => {
    for await (const { entry } of tail) seen.add(`entry ${entry.get('text')}`)
  }
  const readMessages = async (): Promise<void> => {
    for await (const event of subscription)
      if (event.type !== 'gap') seen.add(`message ${event.text}`)
  }
  Promise.all([readEntries(), readMessages()]).catch(error => {
    fault = error
  })
  return async (admin, text) => {
    await admin.streams.append('log', { text })
    const hasBoth = async (): Promise<boolean> => {
      assert.ifError(fault)
      await admin.publish('news', text)
      return seen.has(`entry ${text}`) && seen.has(`message ${text}`)
    }
    await until(hasBoth, 'the tail and the channel', RECOVERY_MS_MAX, 100)
  }
}

/** Waits for a job that is not due yet. @returns makes it due, and waits until the program's worker has done it */
async function awaitJob(
  program: JobProgram,
  id: string,
): Promise<(admin: Client) => Promise<void>> {
  const queue = program.name
  await program.add(queue, { result: id }, { id, delayMs: HOUR_MS, keepResult: true })
  const result = program
    .ask('wait', queue, { id, waitMs: OUTAGE_MS + RECOVERY_MS_MAX })
    .catch(String)
  return async admin => {
    assert.equal(await admin.queue(queue).retry(id), true)
    assert.equal(await result, id)
  }
}

test('every client outlasts the faults of a proxy', { timeout: 600_000 }, async t => {
  const languages = chosenLanguages(t)
  for (const language of languages) void language.build()
  const [port] = await reservedPorts(1)
  using proxy = await startSwitchboard(port)
  const address = `127.0.0.1:${proxy.port}`
  const open = async (options = {}): Promise<Client> => {
    const client = await connect(address, { connectMs: START_MS_MAX, ...options })
    t.after(() => client.close({ flushMs: 0 }))
    return client
  }
  const grpc = { listen: `127.0.0.1:${port}`, advertise: address }
  // The entries that the node has sent into a forgotten connection return during the later faults.
  const faults = new Map<string, () => unknown>([['silence', proxy.silence]])
  for (const [name, answer] of Object.entries(ANSWERS))
    faults.set(name, () => refuse(proxy, port, answer))

  await LocalCluster.run({ nodes: 1, node: { grpc }, settings: PATIENT }, async cluster => {
    const workers = await startPrograms(t, address)
    for (const worker of workers) worker.work(worker.name)
    const readers: Program[] = []
    // A start takes CPU time, the JVM's most of all. So the programs start one at a time, and Java's first.
    for (const { name, command } of languages.toReversed()) {
      const [stream, channel] = [`${name}-stream`, `${name}-channel`]
      const args = [address, stream, channel, GROUP, ENTRIES_A_SECOND]
      const program = new Program(name, [...command, ...args], [stream], [channel])
      t.after(() => program.kill())
      readers.push(program)
      await readOn(program, START_MS_MAX)
    }
    const followOn = await follow(await open())

    for (const [name, happen] of faults) {
      const jobs = await Promise.all(workers.map(worker => awaitJob(worker, name)))
      await happen()
      const since = performance.now()
      const timed = (what: string, step: Promise<void>): Promise<string> =>
        step.then(() => `${what} ${Math.round(performance.now() - since)} ms`)
      // It has met no fault, and must not take a busy node for one.
      const admin = await open({ silenceMs: RECOVERY_MS_MAX })
      const times = await Promise.all([
        timed('tail and channel', followOn(admin, name)),
        ...readers.map(each => timed(`${each.name} readers`, readOn(each, RECOVERY_MS_MAX))),
        ...jobs.map((finish, i) => timed(`${workers[i].name} jobs`, finish(admin))),
      ])
      await admin.close()
      t.diagnostic(`after ${name}: ${times.join(', ')}`)
    }

    for (const program of readers) program.say('stop')
    for (const program of readers) {
      await program.until('the end of appending', START_MS_MAX, () => program.hasStopped)
      await checkStreams(cluster, program, GROUP, START_MS_MAX)
      assert.deepEqual(program.faults, [])
    }
    for (const worker of workers) assert.deepEqual(worker.told('failed'), [], worker.name)
  })
})
