// Runs the four programs of an example with stubs on the Compose cluster, kills their primary, and judges their output.

import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { slotOf } from '../../src/base/slot.ts'
import { type Client, connect } from '../../src/client/index.ts'
import { IS_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { runDocker } from './engine.ts'
import { assertNoExit } from './exits.ts'
import { primaryOf } from './primary.ts'
import type { Role, StubExample } from './stub-programs.ts'

const ROUNDS = IS_FULL ? 4 : 1
const WAIT_MS = 60_000
const LINE_EVERY_MS = 20
const JOBS_A_ROUND = 24
const JOB_SECONDS = 0.4
const MESSAGES_A_ROUND = 20

const grpcAddress = (node: number): string => `127.0.0.1:${7100 + node}`
const linesOf = (text: string): string[] => text.split('\n').slice(0, -1)
const range = (length: number, from = 0): number[] => Array.from({ length }, (_, i) => from + i)

/** What a program has printed. It fails if any of the programs has failed. */
type Printed = (role: Role) => string

/**
 * @param containers those of the nodes, in the order of their numbers
 * @param allReady waits until every node is ready
 */
export async function checkStubExample(
  t: TestContext,
  example: StubExample,
  containers: readonly string[],
  allReady: () => Promise<void>,
): Promise<void> {
  const start = await example.build(t)
  await allReady()
  // The stream, the channel and the queue share a slot, so that each kill hits all programs.
  const key = `{${example.name}}`
  const [slot, queueName] = [slotOf(Buffer.from(key)), `${key}squares`]
  // The worker stays at its first node, so that one is killed first.
  const nodes = [...new Set([await primaryOf(slot), 1, 2, 3])].map(grpcAddress)
  const launch = (role: Role) => {
    const child = start(nodes, role, role === 'work' ? queueName : key)
    t.after(() => child.kill('SIGKILL'))
    const program = { child, out: '', log: '' }
    child.stdout.on('data', text => (program.out += text))
    child.stderr.on('data', text => (program.log += text))
    return program
  }
  const programs = {
    produce: launch('produce'),
    consume: launch('consume'),
    subscribe: launch('subscribe'),
    work: launch('work'),
  }
  const printed: Printed = role => {
    for (const { child, log } of Object.values(programs)) assert.ok(!child.exitCode, log)
    return programs[role].out
  }
  const client = await connect(`slotcast://${nodes.join()}`, { deadlineMs: WAIT_MS })
  t.after(() => client.close())
  const queue = client.queue(queueName)
  const jobsRun = (): number[] =>
    [...printed('work').matchAll(/["']n["']: ?(\d+)/g)].map(([, n]) => Number(n))

  let lines = 0
  const input = programs.produce.child.stdin.on('error', () => {})
  const feed = setInterval(() => input.write(`${lines++}\n`), LINE_EVERY_MS)
  t.after(() => clearInterval(feed))
  const flow = async (): Promise<void> => {
    const next = lines
    await until(() => linesOf(printed('consume')).includes(`${next}`), 'entries', WAIT_MS, 50)
    await checkMessages(client, key, printed)
  }

  await flow()
  for (const round of range(ROUNDS)) {
    const first = round * JOBS_A_ROUND
    const add = (n: number) =>
      queue.add({ n, seconds: JOB_SECONDS }, { id: `${n}`, keepResult: true })
    await Promise.all(range(JOBS_A_ROUND, first).map(add))
    await until(() => jobsRun().includes(first), 'jobs', WAIT_MS, 20)
    assertNoExit(containers)
    const primary = containers[(await primaryOf(slot)) - 1] as string
    await killInMidWrite(primary, containers)
    await flow().finally(() => runDocker('start', primary))
    await allReady()
  }

  clearInterval(feed)
  input.end('last\n')
  await until(() => printed('consume').endsWith('last\n'), 'the last entry', WAIT_MS, 50)
  assert.deepEqual(linesOf(printed('consume')), [...range(lines).map(String), 'last'])
  const isSettled = async (): Promise<boolean> =>
    ((await client.command('XPENDING', key, 'printers')) as unknown[])[0] === 0
  await until(isSettled, 'all acks', WAIT_MS, 50)
  await until(() => programs.produce.child.exitCode === 0, 'the end of the producer', WAIT_MS, 50)

  const jobs = range(ROUNDS * JOBS_A_ROUND)
  for (const n of jobs) assert.equal(await queue.wait(`${n}`, { waitMs: WAIT_MS }), n * n)
  assert.deepEqual(
    jobsRun().toSorted((one, other) => one - other),
    jobs,
  )
  t.diagnostic(`${ROUNDS} kills, ${lines} entries, ${jobs.length} jobs`)
}

/**
 * The followers stand still while the primary takes its last writes. They commit those later, though nobody has got the
 * answers, so a program that repeats a write without a mark doubles it.
 */
async function killInMidWrite(primary: string, containers: readonly string[]): Promise<void> {
  const followers = containers.filter(name => name !== primary)
  await runDocker('pause', ...followers)
  await runDocker('kill', primary).finally(() => runDocker('unpause', ...followers))
}

/** A channel keeps nothing for a subscriber that is away. From its first message on, it must hear each one once. */
async function checkMessages(client: Client, channel: string, printed: Printed): Promise<void> {
  const before = printed('subscribe').length
  const heard = (): string[] => linesOf(printed('subscribe').slice(before))
  let sent = 0
  const publish = () => client.publish(channel, `${sent++}`, { sharded: true })
  await until(() => publish().then(() => heard().length > 0), 'a message', WAIT_MS, 100)
  for (const _ of range(MESSAGES_A_ROUND)) await publish()
  await until(() => heard().includes(`${sent - 1}`), 'the last message', WAIT_MS)
  const first = Number(heard()[0])
  assert.deepEqual(heard(), range(sent - first, first).map(String))
}
