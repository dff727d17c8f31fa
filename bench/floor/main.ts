// The floor: the least that three processes of Node.js must do for a replicated, durable write.
//
//   bin/node bench/floor/main.ts tcp|grpc LOG PORT [FOLLOWER_PORT...]
//
// The leader gathers commands into a batch, sends it to its followers, and replies when it is durable here and on one
// of them. There is no Raft, no routing, no rights and no failure, so no broker of this design can be faster.

import { createServer, type Socket } from 'node:net'
import { CommandCursor, Values } from './commands.ts'
import { accept, dial, type LinkKind, type Send } from './link.ts'
import { FloorLog } from './log.ts'

/** As long as the reply to XADD. */
const REPLY = '$15\r\n1800000000000-0\r\n'
const REPLIES_MAX = 4096
const REPLIES = Buffer.from(REPLY.repeat(REPLIES_MAX))
/** As long as a term and an index. */
const ACK = Buffer.alloc(16)
const UNCOMMITTED_MAX = 2

type Pipeline = { readonly client: Socket; readonly bytes: Buffer; readonly count: number }
type Batch = { readonly bytes: Buffer; readonly pipelines: readonly Pipeline[] }

class Leader {
  readonly #values = new Values()
  readonly #log: FloorLog
  readonly #followers: readonly Send[]
  readonly #uncommitted: Batch[] = []
  #gathered: Pipeline[] = []
  #isScheduled = false
  /** Batches that are durable here, that the fastest follower has acknowledged, and that are committed. */
  #durable = 0
  #acknowledged = 0
  #committed = 0

  constructor(kind: LinkKind, logPath: string, followerPorts: readonly number[]) {
    this.#log = new FloorLog(logPath, batches => {
      this.#durable += batches.length
      this.#commit()
    })
    this.#followers = followerPorts.map(port => {
      let acknowledged = 0
      return dial(kind, port, () => {
        acknowledged += 1
        this.#acknowledged = Math.max(this.#acknowledged, acknowledged)
        this.#commit()
      })
    })
  }

  serve(client: Socket): void {
    let unread: Buffer | null = null
    client.on('error', () => client.destroy())
    client.on('data', (chunk: Buffer) => {
      const bytes: Buffer = unread === null ? chunk : Buffer.concat([unread, chunk])
      const cursor = new CommandCursor(bytes)
      let count = 0
      while (cursor.next()) count += 1
      if (count > REPLIES_MAX) throw new Error(`a pipeline has over ${REPLIES_MAX} commands`)
      unread = cursor.end === bytes.length ? null : bytes.subarray(cursor.end)
      if (count > 0) this.#gathered.push({ client, bytes: bytes.subarray(0, cursor.end), count })
      this.#schedule()
    })
  }

  #schedule(): void {
    const isBusy = this.#log.isWriting || this.#uncommitted.length >= UNCOMMITTED_MAX
    if (this.#isScheduled || isBusy || this.#gathered.length === 0) return
    this.#isScheduled = true
    setImmediate(this.#propose)
  }

  readonly #propose = (): void => {
    const pipelines = this.#gathered
    this.#gathered = []
    this.#isScheduled = false
    const bytes = Buffer.concat(pipelines.map(pipeline => pipeline.bytes))
    this.#uncommitted.push({ bytes, pipelines })
    for (const send of this.#followers) send(bytes)
    this.#log.append(bytes)
  }

  #commit(): void {
    for (; this.#committed < Math.min(this.#durable, this.#acknowledged); this.#committed += 1) {
      const { bytes, pipelines } = this.#uncommitted.shift() as Batch
      this.#values.apply(bytes)
      for (const { client, count } of pipelines)
        client.write(REPLIES.subarray(0, count * REPLY.length))
    }
    this.#schedule()
  }
}

const sayReady = (): void => console.log('ready')

async function follow(kind: LinkKind, logPath: string, port: number): Promise<void> {
  const values = new Values()
  const log = new FloorLog(logPath, batches => {
    for (const batch of batches) {
      send(ACK)
      values.apply(batch)
    }
  })
  const send = await accept(kind, port, batch => log.append(batch), sayReady)
}

const [kind, logPath, ...ports] = process.argv.slice(2)
const [port, ...followerPorts] = ports.map(Number)
if ((kind !== 'tcp' && kind !== 'grpc') || logPath === undefined || port === undefined)
  throw new Error('usage: bin/node bench/floor/main.ts tcp|grpc LOG PORT [FOLLOWER_PORT...]')
if (followerPorts.length === 0) await follow(kind, logPath, port)
else {
  const leader = new Leader(kind, logPath, followerPorts)
  createServer({ noDelay: true }, client => leader.serve(client)).listen(
    port,
    '127.0.0.1',
    sayReady,
  )
}
