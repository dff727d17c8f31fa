// Released clients and present ones share queues, with no more rights than the released ones have needed.

import assert from 'node:assert/strict'
import type { Client } from '../../../src/client/index.ts'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { Connection } from '../../chaos/connection.ts'
import { slotcast } from '../../chaos/operator.ts'
import { awaitReplayed } from '../../chaos/replayed.ts'
import { soon } from './job-cases.ts'
import { goOn, plainJobs } from './job-faults.ts'
import { JobProgram } from './job-program.ts'

const WORKING = '+xgroup|create +xgroup|cfgset +xcfgset +xreadgroup +xack +xnack +xclaim'
const ADDING = '(~mixed* ~{mixed*}:id:* +xadd +eval +get +set)'
const LOGIN = ['env', 'SLOTCAST_USER=narrow', 'SLOTCAST_PASSWORD=pw']

type Programs = { readonly name: string; readonly jobs: readonly string[] }

/**
 * @param clients the first is a released one
 * @param present it starts after `meanwhile`
 * @param meanwhile gets a check that all programs still work, and agree on ids
 */
export async function shareQueues(
  cluster: LocalCluster,
  admin: Client,
  clients: readonly Programs[],
  present: Programs,
  meanwhile = async (_check: () => Promise<void>): Promise<void> => {},
): Promise<void> {
  const rules = ['on', '>pw', '+cluster|shards', '~mixed*', ...WORKING.split(' '), ADDING]
  await admin.command('ACL', 'SETUSER', 'narrow', ...rules)
  const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
  const all: JobProgram[] = []
  let load = null
  const firsts = new Map<string, string>()
  const check = async (): Promise<void> => {
    await goOn(all, [load])
    for (const program of all) {
      const id = `${firsts.size}`
      firsts.set(id, await program.add('mixed-ids', 1, { id }))
    }
    const again = [...firsts].flatMap(([id, first]) =>
      all.map(async program => assert.equal(await program.add('mixed-ids', 2, { id }), first)),
    )
    await Promise.all(again)
  }
  try {
    for (const { name, jobs } of clients)
      all.push(await JobProgram.start(name, [...LOGIN, ...jobs, addresses]))
    load = await plainJobs(cluster, admin, all, 'mixed')
    await check()
    await meanwhile(check)
    load.stop()
    await load.check()
    // The results of a present program need no further right.
    all.push(await JobProgram.start(present.name, [...LOGIN, ...present.jobs, addresses]))
    all.at(-1).work('mixed-results')
    assert.equal(await admin.queue('mixed-results').run({ progress: 1, result: 7 }), 7)
    await admin.queue('mixed-old').add({ result: 7 }, { id: 'a', keepResult: true })
    all[0].work('mixed-old')
    await assert.rejects(admin.queue('mixed-old').wait('a', { waitMs: 30_000 }), { why: 'dropped' })
  } finally {
    load?.stop()
    for (const program of all) program.signal('SIGKILL')
  }
}

/** Concurrent adds keep their order, and what needs the new level says so. */
async function addBelowLevel(admin: Client, name: string): Promise<void> {
  const queue = admin.queue(name)
  const adds = Array.from({ length: 20 }, (_, n) => queue.add(n, { order: 'k' }))
  assert.deepEqual(
    await Promise.all(adds),
    (await admin.streams.range(name)).map(entry => entry.id),
  )
  await assert.rejects(queue.add(1, { id: 'a' }), /needs cluster version 14/)
}

/** @param cluster its nodes are of a release without JobService, so only released `clients` add jobs with ids */
export async function shareDuringUpgrade(
  cluster: LocalCluster,
  admin: Client,
  clients: readonly Programs[],
  present: Programs,
): Promise<void> {
  const upgrade = async (number: number): Promise<void> => {
    await cluster.node(number).terminate()
    cluster.node(number).start()
    await awaitReplayed(cluster, number)
  }
  // A node of 0.3 can crash as it names the client of a slow command, which on a busy machine may be any.
  for (const { number } of cluster.nodes) {
    const connection = await Connection.open(cluster.respPort(number))
    assert.equal(
      await connection.ask(['CONFIG', 'SET', 'slowlog-log-slower-than', '-1'], 10_000),
      'OK',
    )
    connection.close()
  }
  await addBelowLevel(admin, 'before')
  await upgrade(1)
  await shareQueues(cluster, admin, clients, present, async check => {
    for (const number of [2, 3]) {
      await upgrade(number)
      await check()
      await addBelowLevel(admin, `after-${number}`)
      await assert.rejects(admin.queue(`after-${number}`).get('0'), /upgraded/)
    }
    const { code, text } = await slotcast(
      'ctl',
      'upgrade',
      '--apply',
      '--address',
      cluster.grpcAddress(1),
    )
    assert.equal(code, 0, text)
    await soon('the level', () =>
      admin
        .queue('mixed-results')
        .describe()
        .then(Boolean, () => false),
    )
    await check()
  })
}
