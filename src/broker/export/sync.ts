// SYNC and REPLCONF, as far as `redis-cli --rdb` needs them: an RDB file of the shards that this node leads.
//
//   reply := "$EOF:", mark of 40 bytes, CRLF, the file, the mark
//
// A piece is made only when the one before is written, and the connection ends after the last.

import { isError } from '../../machine/command.ts'
import { type Pieces, RdbFileWriter } from '../../machine/export/rdb-file.ts'
import { type ErrorReply, fail, OK, syntaxError } from '../../machine/replies/reply.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import { SILENT } from '../sessions/reply-queue.ts'
import type { Session } from '../sessions/session.ts'
import {
  type ExportClient,
  type ExportContext,
  LOAD_PAUSE_MS,
  memoryFull,
  NodeExport,
} from './node-export.ts'

/** Redis 7.2 and later and Valkey read it. */
const VERSION = 11
const MARK_BYTES = 40
const STEP_BYTES = 32 * 1024
const LONG_CHUNK_BYTES = 1024 * 1024
/** A value is copied while it is written. A node whose memory is full does that only up to this size. */
const SMALL_VALUE_BYTES = 32 * 1024 * 1024
const NOTHING = Buffer.alloc(0)
/** Nothing, and the next step must wait for the disk. */
const LOADING = Buffer.alloc(0)

/** `redis-cli --replica` prints it and ends. */
export const noReplication = fail(
  'ERR Slotcast has no replication stream. For an RDB file, use slotcast export, or redis-cli --rdb of Redis 6.2 or later. To follow changes, use XREAD or MONITOR.',
)
const leadsNothing = fail('ERR this node leads no shard: ask a leader, or use slotcast export')
const notAlone = fail('ERR SYNC needs a RESP connection without subscriptions, MONITOR or tracking')

export const replconf: RunCommand<unknown> = (_context, session, argv) => {
  if (argv.count % 2 === 0) return syntaxError
  for (let i = 1; i < argv.count; i += 2) {
    if (argv.is(i, 'RDB-ONLY')) session.isRdbOnly = argv.is(i + 1, '1')
    else if (!argv.is(i, 'CAPA')) return noReplication
  }
  return OK
}

class Transfer implements ExportClient {
  readonly id = null
  readonly takesFenced = true
  readonly #context: ExportContext
  readonly #session: Session
  readonly #position: number
  readonly #file = new RdbFileWriter(VERSION)
  /** null: nothing was sent yet. */
  #pieces: Pieces | null = null
  #export: NodeExport | null = null

  constructor(context: ExportContext, session: Session, position: number) {
    this.#context = context
    this.#session = session
    this.#position = position
  }

  start(): ErrorReply | typeof LATER {
    const open = NodeExport.open(this.#context, this)
    if (isError(open)) return open
    this.#export = open
    this.#session.markWait(this.#position, null)
    this.#context.ports.clock.soon(() => open.cut())
    return LATER
  }

  isGone(): boolean {
    return this.#session.closed
  }

  began(): void {
    const open = this.#export as NodeExport
    if (open.ranges.length === 0) open.abort(leadsNothing)
    else this.#context.ports.clock.soon(() => this.#step(open))
  }

  failed(error: ErrorReply): void {
    if (this.#pieces === null) this.#session.answer(this.#position, error)
    // Without the mark the client knows that the file is not whole.
    else this.#session.withClient(client => client.cut?.(error.text))
  }

  *#allPieces(open: NodeExport): Pieces {
    const { ports } = this.#context
    const mark = Buffer.from(ports.random.bytes(MARK_BYTES / 2)).toString('hex')
    yield Buffer.from(`$EOF:${mark}\r\n`)
    while (this.#file.nodes === 0) {
      const chunk = open.next(STEP_BYTES)
      if (chunk === null) {
        yield LOADING
        continue
      }
      // A long element comes at once, and each copy of it gets a step.
      if (chunk.length > LONG_CHUNK_BYTES) yield NOTHING
      yield* this.#file.write(chunk)
      if (this.#file.heldBytes > SMALL_VALUE_BYTES && ports.memoryFull(null)) open.abort(memoryFull)
      yield NOTHING
    }
    yield* this.#file.finish()
    yield Buffer.from(mark)
  }

  #step(open: NodeExport): void {
    if (open.closed) return
    const { clock } = this.#context.ports
    const goOn = (): void => clock.soon(() => this.#step(open))
    try {
      this.#pieces ??= this.#allPieces(open)
      const { done, value } = this.#pieces.next()
      if (value !== LOADING) open.hear()
      if (done === true) this.#end(open)
      else if (value === LOADING) clock.after(LOAD_PAUSE_MS, () => this.#step(open))
      else if (value.length === 0) goOn()
      else this.#session.withClient(client => client.sendRaw?.(value, goOn))
    } catch (error) {
      open.abort(this.#session.fault(error))
    }
  }

  #end(open: NodeExport): void {
    const { logger } = this.#context.ports
    const session = this.#session
    open.close()
    logger.info({ client: session.address, keys: this.#file.keys }, 'sent an RDB file')
    for (const { text, count, keys } of this.#file.losses.all)
      logger.warn({ loss: text, count, keys }, 'an RDB file lacks what Redis cannot hold')
    if (session.closed) return
    session.close('the RDB file is sent')
    session.replies.mark(this.#position, SILENT)
    session.answer(this.#position, OK)
  }
}

export const sync: RunCommand<ExportContext> = (context, session, _argv, position) => {
  if (!session.isRdbOnly) return noReplication
  const getsMore = session.subscribed || session.isMonitor || session.tracker !== null
  if (getsMore || session.client.sendRaw === undefined) return notAlone
  return new Transfer(context, session, position).start()
}
