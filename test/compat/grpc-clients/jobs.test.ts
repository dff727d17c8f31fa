// What docs/jobs.md promises, proved of the clients in TypeScript, Python, Go and Java. They are installed outside the
// checkout, log in over TLS, and share one cluster. SLOTCAST_CONTRACT_ONLY names one language.

import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { LOGIN, loginWithQuota, withUser } from '../../support/application-user.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { IS_FULL } from '../../support/full.ts'
import { CASES } from './job-cases.ts'
import { outlastFaults, plainJobs } from './job-faults.ts'
import { HISTORY_CASES } from './job-history-cases.ts'
import { ID_CASES } from './job-id-cases.ts'
import { onPartitions } from './job-layouts.ts'
import { QUOTA_CASES } from './job-order-cases.ts'
import { PARTITION_CASES } from './job-partition-cases.ts'
import { JobProgram } from './job-program.ts'
import { SERVICE_CASES } from './job-service-cases.ts'
import { STATE_CASES } from './job-state-cases.ts'
import { trackedJobs } from './job-tracking.ts'
import { BLOCKING_CASES, WORKER_CASES } from './job-worker-cases.ts'
import { chosenLanguages } from './languages.ts'

const ON_PARTITIONS = onPartitions({
  ...{ ...CASES, ...STATE_CASES, ...ID_CASES },
  ...{ ...SERVICE_CASES, ...WORKER_CASES, ...HISTORY_CASES },
})
const BLOCKING_ON_PARTITIONS = onPartitions(BLOCKING_CASES)
/** So many cases run at once if they mostly wait. */
const WAITING_AT_ONCE = 25
/** Each case that needs the CPU slows all others down, and their waits have limits. */
const BUSY_AT_ONCE = 6
const ROUNDS = [
  [CASES, WAITING_AT_ONCE],
  [STATE_CASES, WAITING_AT_ONCE],
  [{ ...PARTITION_CASES, ...HISTORY_CASES }, BUSY_AT_ONCE],
  [{ ...ID_CASES, ...SERVICE_CASES, ...WORKER_CASES }, WAITING_AT_ONCE],
  [ON_PARTITIONS, 2 * BUSY_AT_ONCE],
  [BLOCKING_CASES, WAITING_AT_ONCE],
  ...(IS_FULL ? [[BLOCKING_ON_PARTITIONS, WAITING_AT_ONCE]] : []),
]
/** These cases ask mostly the broker. The default run gives each to the first program, and to one more in turn. */
const IN_TURN = { ...STATE_CASES, ...PARTITION_CASES, ...ID_CASES }

/** Whether the case with this `number` in its round runs in program `i` of `count`. */
function runsIn(title: string, number: number, i: number, count: number): boolean {
  if (IS_FULL) return true
  if (title in ON_PARTITIONS) return i === number % count
  return !(title in IN_TURN) || i === 0 || i === 1 + (number % (count - 1))
}

const CERTIFICATES = await makeCertificates()
// The programs read them.
Object.assign(process.env, { SLOTCAST_CACERT: CERTIFICATES.ca }, LOGIN)

test('queues and workers', { timeout: 600_000, concurrency: true }, async t => {
  const commands = chosenLanguages(t).flatMap(({ jobCommands }) =>
    Object.entries(jobCommands?.() ?? {}),
  )
  await LocalCluster.run({ tls: CERTIFICATES }, async cluster => {
    await cluster.awaitHome()
    await withUser(cluster, async () => {
      const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
      const { SLOTCAST_USER: username, SLOTCAST_PASSWORD: password } = LOGIN
      const tls = { ca: await readFile(CERTIFICATES.ca) }
      const admin = await connect(addresses, { tls, username, password, connectMs: 10_000 })
      const started = []
      const start = async ([name, command], login = {}) => {
        const program = await JobProgram.start(name, [...command, addresses], login)
        started.push(program)
        return program
      }
      try {
        // A dozen programs that start at once would take the CPU from the nodes.
        const all = await Promise.all(commands.map(each => start(each)))
        const spares = [
          await Promise.all(commands.map(each => start(each))),
          await Promise.all(commands.map(each => start(each))),
        ]
        const own = all.map((_, i) => spares.map(round => round[i]))
        const another = i => own[i].pop() ?? start(commands[i])
        const runAll = async (cases, round, programs, atOnce = WAITING_AT_ONCE) => {
          const runs = Object.entries(cases)
            .flatMap(([title, run], number) =>
              programs.flatMap((program, i) => {
                const queue = `${program.name}-${round}-${number}`
                const scene = { program, all, admin, queue, another: () => another(i) }
                const begin = () => t.test(`${program.name}: ${title}`, () => run(scene))
                return runsIn(title, number, i, programs.length) ? [begin] : []
              }),
            )
            .values()
          const takeNext = async () => {
            for (const begin of runs) await begin()
          }
          await Promise.all(Array.from({ length: atOnce }, takeNext))
        }
        for (const [round, [cases, atOnce]] of ROUNDS.entries())
          await runAll(cases, round, all, atOnce)
        const limited = await Promise.all(
          commands.map(async command => start(command, await loginWithQuota(cluster, command[0]))),
        )
        await runAll(QUOTA_CASES, 'quota', limited)
        for (const program of limited) program.signal('SIGTERM')
        await t.test('jobs, states and waits outlast failing nodes and a slot move', () =>
          outlastFaults(cluster, admin, all, [plainJobs, trackedJobs]),
        )
        for (const program of all) program.signal('SIGTERM')
        for (const program of all) {
          assert.equal(await program.ended, 0, program.name)
          assert.deepEqual(program.told('failed'), [], program.name)
        }
      } finally {
        for (const program of started) program.signal('SIGKILL')
        await admin.close()
      }
    })
  })
})
