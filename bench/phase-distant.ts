// What one producer uploads to one node through a link with a long round trip.

import { promisify } from 'node:util'
import { credentials } from '@grpc/grpc-js'
import { type Client, connect } from '../src/client/index.ts'
import { JobServiceAddRequest, JobServiceClient } from '../src/gen/slotcast/v1/job_service.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import { openDistantLink } from '../test/support/distant-link.ts'
import { freePorts } from '../test/support/ports.ts'
import type { Context } from './bench-context.ts'
import { AS_STARTED } from './cluster.ts'
import { type Driven, expectCount, keepInFlight } from './contender.ts'
import { APPENDS_IN_FLIGHT, appendBy } from './libraries/appends.ts'
import { least, makeRow } from './report.ts'

const ROUND_TRIP_MS = 70
const MB_PER_SECOND_MIN = 10
const KEY = 'bench-distant'
const LARGE = { bytes: 500_000, inFlight: 16 }
const SMALL = { bytes: 1_000, inFlight: APPENDS_IN_FLIGHT }

type Shape = typeof LARGE
type Upload = (address: string, shape: Shape, seconds: number) => Promise<Driven>

const UPLOADS: readonly (readonly [what: string, Upload, Shape])[] = [
  ['streams.append', byLibrary, LARGE],
  ['streams.append', byLibrary, SMALL],
  ['JobService.Add by a stub', byStub, LARGE],
]

export async function distantPhase(context: Context): Promise<void> {
  const [port = 0] = await freePorts(1)
  const link = await openDistantLink(port, ROUND_TRIP_MS)
  const address = `127.0.0.1:${link.port}`
  const node = { grpc: { listen: `127.0.0.1:${port}`, advertise: address } }
  try {
    await LocalCluster.run(
      { ...AS_STARTED, nodes: 1, node, parent: context.directory },
      async () => {
        const client = await connect(address)
        await measure(context, client, address).finally(() => client.close())
      },
    )
  } finally {
    link.close()
  }
}

/** Each round has a new connection, so it includes the time in which the windows grow. */
async function measure(context: Context, checker: Client, address: string): Promise<void> {
  for (const [name, upload, shape] of UPLOADS) {
    const ours: number[] = []
    for (let round = -1; round < context.plan.rounds; round += 1) {
      const { commands, seconds } = await upload(address, shape, context.plan.seconds)
      expectCount('entries in the stream', await checker.streams.length(KEY), commands)
      await checker.command('DEL', KEY)
      if (round >= 0) ours.push((commands * shape.bytes) / seconds / 1e6)
    }
    const what = `${name}, ${shape.inFlight} x ${shape.bytes / 1_000} KB, ${ROUND_TRIP_MS} ms away`
    const bound = least(MB_PER_SECOND_MIN)
    context.row(makeRow({ phase: 'distant', what, unit: 'MB/s', ours, judged: ours, bound }))
  }
}

async function byLibrary(address: string, shape: Shape, seconds: number): Promise<Driven> {
  const client = await connect(address)
  return appendBy(client, KEY, shape.inFlight, seconds, shape.bytes).finally(() => client.close())
}

function byStub(address: string, shape: Shape, seconds: number): Promise<Driven> {
  const stub = new JobServiceClient(address, credentials.createInsecure())
  const data = Buffer.from(JSON.stringify('x'.repeat(shape.bytes - 2)))
  const request = JobServiceAddRequest.fromPartial({ queue: KEY, jobs: [{ data }] })
  const add = promisify<JobServiceAddRequest, unknown>(stub.add.bind(stub))
  return keepInFlight(shape.inFlight, seconds, () => add(request)).finally(() => stub.close())
}
