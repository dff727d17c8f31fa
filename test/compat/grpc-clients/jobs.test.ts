// What docs/jobs.md promises, proved of the clients in TypeScript, Python, Go and Java. They are installed outside the
// checkout, log in over TLS, and share one cluster. SLOTCAST_CONTRACT_ONLY names one language.

import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { LOGIN, withUser } from '../../support/application-user.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { CASES } from './job-cases.ts'
import { outlastFaults, plainJobs } from './job-faults.ts'
import { PARTITION_CASES } from './job-partition-cases.ts'
import { JobProgram } from './job-program.ts'
import { STATE_CASES } from './job-state-cases.ts'
import { trackedJobs } from './job-tracking.ts'
import { chosenLanguages } from './languages.ts'

const CERTIFICATES = await makeCertificates()
// The programs read them.
Object.assign(process.env, { SLOTCAST_CACERT: CERTIFICATES.ca }, LOGIN)

// All cases of all languages at once would starve the nodes of a small machine.
test('queues and workers', { timeout: 600_000, concurrency: 25 }, async t => {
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
      const start = async ([name, command]) => {
        const program = await JobProgram.start(name, [...command, addresses])
        started.push(program)
        return program
      }
      try {
        // A dozen programs that start at once would take the CPU from the nodes.
        const all = await Promise.all(commands.map(start))
        const spares = [
          await Promise.all(commands.map(start)),
          await Promise.all(commands.map(start)),
        ]
        const own = all.map((_, i) => spares.map(round => round[i]))
        for (const [round, cases] of [CASES, STATE_CASES, PARTITION_CASES].entries()) {
          const runs = Object.entries(cases).flatMap(([title, run], number) =>
            all.map((program, i) =>
              t.test(`${program.name}: ${title}`, () => {
                const queue = `${program.name}-${round}-${number}`
                return run({ program, all, admin, queue, another: () => own[i].pop() })
              }),
            ),
          )
          await Promise.all(runs)
        }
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
