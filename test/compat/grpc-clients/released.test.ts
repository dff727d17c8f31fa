// The clients of the releases, with the programs that were written for them, work with nodes of this build.
//
// SLOTCAST_TEST_FULL=1 takes three nodes, and lets leaders fail and a slot move. It also upgrades a cluster under
// released clients, and runs all languages and releases.
// SLOTCAST_CONTRACT_ONLY names one language.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_3,
  releasesFrom,
} from '../../support/earlier-build.ts'
import { IS_FULL, ONLY_FULL, variants } from '../../support/full.ts'
import { checkChannels, checkStreams } from './check.ts'
import { CASES } from './job-cases.ts'
import { outlastFaults } from './job-faults.ts'
import { JobProgram } from './job-program.ts'
import { shareDuringUpgrade, shareQueues } from './job-sharing.ts'
import { runIn } from './languages/go.ts'
import { CLIENT_PYTHON, python } from './languages/python.ts'
import { chosenLanguages } from './languages.ts'
import { Program } from './program.ts'
import { bundledProgram } from './typescript-build.ts'

const HERE = 'test/compat/grpc-clients'
const ROOT = join(import.meta.dirname, '../../..')
const WITHIN_MS = 60_000
const GROUP = 'contract'

/** The commands of the programs for program.ts and job-program.ts. */
type Programs = { readonly name: string; readonly contract: string[]; readonly jobs: string[] }

const BUILDERS = {
  typescript(root: string): Omit<Programs, 'name'> {
    return { contract: bundledProgram(root, 'main.mjs'), jobs: bundledProgram(root, 'jobs.mjs') }
  },
  python(root: string): Omit<Programs, 'name'> {
    python.build()
    // The path comes before the installed package, whose dependencies remain.
    const run = ['env', `PYTHONPATH=${join(root, 'clients/python/src')}`, CLIENT_PYTHON]
    return {
      contract: [...run, join(root, 'examples/python/main.py')],
      jobs: [...run, join(root, HERE, 'python/jobs.py'), 'sync'],
    }
  },
  go(root: string): Omit<Programs, 'name'> {
    const build = (name: string, folder: string): string[] => {
      const executable = join(root, '.tmp/programs', name)
      runIn(join(root, 'examples/go'), [
        'go',
        'build',
        '-o',
        executable,
        join(root, folder, 'main.go'),
      ])
      return [executable]
    }
    return { contract: build('contract', 'examples/go'), jobs: build('jobs', `${HERE}/go/jobs`) }
  },
}

async function useStreamsAndChannels(
  cluster: LocalCluster,
  { name, contract }: Programs,
): Promise<void> {
  const [stream, channel] = [`${name}-stream`, `${name}-channel`]
  const args = [cluster.grpcAddress(1), stream, channel, GROUP, '50']
  const program = new Program(name, [...contract, ...args], [stream], [channel])
  try {
    const hasWorked = (): boolean =>
      (program.streams.get(stream)?.settled.size ?? 0) > 5 &&
      (program.channels.get(channel)?.heard ?? 0) > 2
    await program.until('entries and messages', WITHIN_MS, hasWorked)
    program.say('stop')
    await program.until('the end of appending', WITHIN_MS, () => program.hasStopped)
    await checkChannels(program, WITHIN_MS)
    await checkStreams(cluster, program, GROUP, WITHIN_MS)
    await program.ends(WITHIN_MS)
    assert.deepEqual(program.faults, [])
  } finally {
    program.kill()
  }
}

/** Those with signals take long, and ask nothing more of a node. */
const JOB_CASES = Object.entries(CASES).filter(([title]) => !/SIG(TERM|KILL)/.test(title))

for (const release of variants(releasesFrom(RELEASE_0_3).toReversed())) {
  const root = earlierBuild(release)
  const options = { skip: root === null && NO_EARLIER_BUILD, timeout: 600_000, concurrency: true }

  test(`the clients of ${release.name}`, options, async t => {
    const chosen = chosenLanguages(t).flatMap(({ name }) => (name in BUILDERS ? [name] : []))
    const names = variants(chosen, 2)
    const clients = names.map((name): Programs => ({ name, ...BUILDERS[name](root) }))
    const present = (IS_FULL ? names : names.slice(0, 1)).map(
      (name): Programs => ({ name: `present ${name}`, ...BUILDERS[name](ROOT) }),
    )
    await LocalCluster.run({ nodes: IS_FULL ? 3 : 1 }, async cluster => {
      await cluster.awaitHome()
      await Promise.all(
        clients.map(client =>
          t.test(`${client.name}: streams and channels`, () =>
            useStreamsAndChannels(cluster, client),
          ),
        ),
      )
      const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
      const admin = await connect(addresses, { connectMs: 10_000 })
      const all: JobProgram[] = []
      try {
        for (const { name, jobs } of clients)
          all.push(await JobProgram.start(name, [...jobs, addresses]))
        const runs = JOB_CASES.flatMap(([title, run], number) =>
          all.map(program =>
            t.test(`${program.name}: ${title}`, () =>
              run({ program, all, admin, queue: `${program.name}-${number}` }),
            ),
          ),
        )
        await Promise.all(runs)
        // Later releases need other rights, with which chaos/upgrade-queues.test.ts runs them.
        if (release === RELEASE_0_3)
          await t.test('they share queues with present clients', () =>
            shareQueues(cluster, admin, [...clients, ...present], present[0]),
          )
        if (IS_FULL) await outlastFaults(cluster, admin, all)
      } finally {
        for (const program of all) program.signal('SIGKILL')
        await admin.close()
      }
    })
    if (release !== RELEASE_0_3) return
    await t.test('they do so during a rolling upgrade', { skip: ONLY_FULL }, () =>
      LocalCluster.run({ main: programIn(root) }, async cluster => {
        const admin = await connect(cluster.grpcAddress(1), { connectMs: 10_000 })
        await shareDuringUpgrade(cluster, admin, clients, present[0]).finally(() => admin.close())
      }),
    )
  })
}
