// Many small streams, which one node's lack of memory moves to disk. Their files then go through all faults.

import { Connection, listOf, textOf } from '../../connection.ts'
import { KiB, MiB } from '../stage.ts'
import type { Workload } from '../workload.ts'
import { CheckedStream } from './extents.ts'

const STREAMS = 48
/** Less than a full extent. */
const FLOW = { entryBytes: 6 * KiB, restMs: 8_000, backlog: 8 }

/** It must start first, because the other workloads do not expect OOM. */
export const backlogs: Workload = async (stage, { fixed, moving }, random) => {
  const client = await stage.connect()
  const tags = [...fixed, moving]
  const streams = Array.from(
    { length: STREAMS },
    (_, i) => new CheckedStream(client, `${tags[i % tags.length]}user${i}`, FLOW),
  )
  await Promise.all(streams.map(stream => stream.fill()))
  const node = await Connection.open(stage.cluster.respPort(random.between(1, 3)))
  stage.defer(() => node.close())
  const [, limit = null] = listOf(await node.ask(['CONFIG', 'GET', 'maxmemory']))
  await node.ask(['CONFIG', 'SET', 'maxmemory', MiB])
  for (const stream of streams) await stream.awaitStored(stage)
  await node.ask(['CONFIG', 'SET', 'maxmemory', textOf(limit)])
  for (const tag of tags) {
    const isTaken = (): Promise<boolean> =>
      client.command('SET', `${tag}room`, '1').then(Boolean, () => false)
    await stage.until(isTaken, 'all leaders know that there is memory again')
  }
  for (const stream of streams) await stream.start(stage)
  return async () => {
    for (const stream of streams) await stream.check()
    return `${streams.reduce((sum, { added }) => sum + added, 0)} entries in ${STREAMS} streams`
  }
}
