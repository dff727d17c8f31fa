// The scripts of a BullMQ run, applied to a state machine alone: microseconds of CPU time for a job.
//
//   bin/node bench/replay.ts FILE
//
// If FILE does not exist, it first gets the commands that BullMQ sends to a redis-server. Two builds that replay the
// same file must print the same last line.

import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { Argv } from '../src/base/argv.ts'
import { LEVELS } from '../src/base/level.ts'
import { parseMultibulk } from '../src/base/multibulk.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../src/base/payload.ts'
import type { Wait } from '../src/base/wait.ts'
import { replayPorts } from '../src/broker/scripts/replay-ports.ts'
import { Machine } from '../src/machine/machine.ts'
import type { Reply } from '../src/machine/replies/reply.ts'
import { runCommand, TERMS } from '../src/machine/scripts/script-run.ts'
import { luaPort } from '../src/system/lua.ts'
import { bullmqDrives } from './bullmq.ts'
import { RedisServer } from './redis.ts'

const ADD_SECONDS = 0.5
const ROUNDS = 8
/** About as many as a leader gathers under this load. */
const RUNS_AN_ENTRY = 20
const NOW = 1_800_000_000_000

/** The commands in wire form, as latin1 text. */
type Recording = { readonly jobs: number; readonly added: string; readonly done: string }

async function record(): Promise<Recording> {
  const { add, work } = await bullmqDrives()
  const redis = await RedisServer.start()
  const connections: Buffer[][] = []
  const proxy = createServer(client => {
    const chunks: Buffer[] = []
    connections.push(chunks)
    const server = connect(redis.port, '127.0.0.1')
    client.on('data', (chunk: Buffer) => chunks.push(chunk))
    for (const socket of [client, server]) socket.on('error', () => {})
    client.pipe(server).pipe(client)
  })
  const take = () => Buffer.concat(connections.splice(0).flat()).toString('latin1')
  try {
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    const { port } = proxy.address() as AddressInfo
    const { commands: jobs } = await add(ADD_SECONDS, port)
    const added = take()
    await work(0, port)
    return { jobs, added, done: take() }
  } finally {
    proxy.close()
    await redis.stop()
  }
}

/** What a leader proposes for a script; null: it is another command. */
function runOf(argv: Argv): Argv | null {
  if (argv.is(0, 'EVALSHA'))
    return runCommand({ terms: TERMS.BY_SHA, rules: '', sha: argv.latin1(1), text: null }, argv)
  if (!argv.is(0, 'EVAL')) return null
  const text = argv.bytes(1)
  return runCommand({ terms: TERMS.KEEPS, rules: '', sha: luaPort.sha1(text), text }, argv)
}

function entriesOf(commands: string): Buffer[] {
  const bytes = Buffer.from(commands, 'latin1')
  const argv = new Argv()
  const runs: Buffer[] = []
  for (let at = 0; at < bytes.length;) {
    at = parseMultibulk(argv, bytes, at, bytes.length)
    if (at <= 0) throw new Error('the recording has a broken command')
    const run = runOf(argv)
    if (run !== null) runs.push(run.buffer)
  }
  return Array.from({ length: Math.ceil(runs.length / RUNS_AN_ENTRY) }, (_, i) => {
    const own = runs.slice(i * RUNS_AN_ENTRY, (i + 1) * RUNS_AN_ENTRY)
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), ...own])
    writePayloadHeader(payload, NOW + i, own.length, 0, LEVELS.max)
    return payload
  })
}

const path = process.argv[2]
if (path === undefined) throw new Error('usage: bin/node bench/replay.ts FILE')
if (!existsSync(path)) writeFileSync(path, JSON.stringify(await record()))
const { jobs, added, done } = JSON.parse(readFileSync(path, 'utf8')) as Recording
const phases = Object.entries({ added: entriesOf(added), done: entriesOf(done) })
const ports = replayPorts(luaPort)

/** Applies all entries to a new machine. @param outcomes null: as a follower does */
function replay(outcomes: (Reply | Wait)[] | null): { machine: Machine; times: string[] } {
  const machine = new Machine()
  machine.scriptPorts = ports
  let index = 0
  const times = phases.map(([name, entries]) => {
    const before = process.cpuUsage()
    for (const entry of entries) {
      index += 1
      machine.apply(entry, index, outcomes)
      machine.keyspace.shared.touched.take()
    }
    const { user, system } = process.cpuUsage(before)
    return `${name} ${((user + system) / jobs).toFixed(0).padStart(4)} us`
  })
  return { machine, times }
}

for (let round = 1; round <= ROUNDS; round += 1)
  console.log(`round ${round} of ${jobs} jobs: ${replay(null).times.join(', ')}`)
const outcomes: (Reply | Wait)[] = []
const { machine } = replay(outcomes)
const replies = createHash('sha1').update(JSON.stringify(outcomes)).digest('hex')
console.log(`digest ${machine.digest()}, state ${machine.checksum()}, replies ${replies}`)
