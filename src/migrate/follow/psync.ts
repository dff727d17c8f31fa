// One connection to a primary as its replica: the handshake, and then the RDB and the stream into a history.

import type { Socket } from 'node:net'
import { OperationalError, Refused } from '../../base/errors.ts'
import { limits } from '../../base/limits.ts'
import { escapeHidden } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import {
  FORMER_REPLICATION_ID_FIELD,
  LEADER_WORD,
  REPLICATION_ID_FIELD,
  REPLICATION_OFFSET_FIELD,
} from '../../broker/redis-words.ts'
import type { Position } from '../../machine/load/frames.ts'
import { ReplyError } from '../source/reply-parser.ts'
import { asOperational, type Source } from '../source/source.ts'
import type { History } from './history.ts'
import type { SpoolFile } from './spool.ts'

/** Redis' default for `repl-timeout`. A primary sends a PING every ten seconds. */
const SILENCE_MS: Ms = 60_000
const MARK_BYTES = 40
/** Valkey sends the types of its version 9 only to a replica that names it. */
const VALKEY_VERSION = '9.0.0'
const NO_BYTES: Buffer = Buffer.alloc(0)

export interface PsyncHost {
  /** What the target has, or will have: one position for each shard. Empty: a copy is needed. */
  known(): readonly Position[]
  /** The stream goes on after `from`, under `replid`. */
  continued(from: Position, replid: string): History
  /** An RDB follows. @param formerReplid of the history that the primary's own has branched from */
  restarted(start: Position, formerReplid: string): History
  /** More has come. */
  received(): void
}

/**
 * The lowest of `known`, if all of them are in the history of the primary with this INFO.
 *
 * PSYNC checks only the lowest. Another shard may have writes of a former primary that this one has never got.
 */
export function resumeAt(
  known: readonly Position[],
  info: ReadonlyMap<string, string>,
): Position | null {
  const isInHistory = ({ replid, offset }: Position): boolean =>
    replid === info.get(REPLICATION_ID_FIELD)
      ? offset <= Number(info.get(REPLICATION_OFFSET_FIELD))
      : replid === info.get(FORMER_REPLICATION_ID_FIELD) &&
        offset < Number(info.get('second_repl_offset'))
  if (known.length === 0 || !known.every(isInHistory)) return null
  return known.reduce((lowest, each) => (each.offset < lowest.offset ? each : lowest))
}

export class Psync {
  readonly address: string
  /** Never resolves. Rejects when the connection has ended: with OperationalError PEER if another may succeed. */
  readonly ended: Promise<never>
  readonly #socket: Socket
  readonly #host: PsyncHost
  readonly #from: Position | null
  /** The primary's id when `#from` was chosen. */
  readonly #replid: string | undefined
  readonly #formerReplid: string
  #fail: (error: unknown) => void = () => {}
  /** Takes bytes. @returns those that it leaves to the next state */
  #state: (bytes: Buffer) => Buffer | null = bytes => this.#line(bytes, line => this.#reply(line))
  /** The start of a line, or the bytes that may be the mark at the end of an RDB. */
  #held = NO_BYTES
  #history: History | null = null

  /** @throws OperationalError, Refused */
  static async open(source: Source, address: string, host: PsyncHost): Promise<Psync> {
    const client = await source.connect(address)
    try {
      const info = await client.info('replication')
      if (info.get('role') !== LEADER_WORD)
        throw new OperationalError('PEER', `${address} is not a primary now`)
      // A server that forbids REPLCONF says so again at PSYNC.
      for (const words of [
        ['REPLCONF', 'capa', 'eof', 'capa', 'psync2'],
        ['REPLCONF', 'version', VALKEY_VERSION],
      ])
        await client.send(words).catch((error: unknown) => {
          if (!(error instanceof ReplyError)) throw error
        })
      return new Psync(address, client.detach(), host, info)
    } catch (error) {
      client.close()
      throw asOperational(address, error)
    }
  }

  private constructor(
    address: string,
    socket: Socket,
    host: PsyncHost,
    info: ReadonlyMap<string, string>,
  ) {
    this.address = address
    this.#socket = socket
    this.#host = host
    this.#from = resumeAt(host.known(), info)
    this.#replid = info.get(REPLICATION_ID_FIELD)
    this.#formerReplid = info.get(FORMER_REPLICATION_ID_FIELD) ?? ''
    this.ended = new Promise((_, reject) => {
      this.#fail = error => {
        socket.destroy()
        reject(error)
      }
    })
    socket.setTimeout(SILENCE_MS)
    socket.on('timeout', () => this.close('the primary is silent'))
    socket.on('error', error => this.close(error.message))
    socket.on('close', () => this.close('the connection was closed'))
    socket.on('data', (bytes: Buffer) => this.#take(bytes)).resume()
    const from = this.#from
    this.#send(from === null ? ['PSYNC', '?', '-1'] : ['PSYNC', from.replid, `${from.offset + 1}`])
  }

  get isStreaming(): boolean {
    return this.#history?.isWhole === true && !this.#socket.destroyed
  }

  /** The first one also starts the stream after an RDB without a length. */
  acknowledge(offset: number): void {
    if (this.isStreaming) this.#send(['REPLCONF', 'ACK', `${offset}`])
  }

  close(why: string): void {
    this.#fail(this.#lost(why))
  }

  #lost(why: string): OperationalError {
    return new OperationalError('PEER', `${this.address}: ${escapeHidden(why)}`)
  }

  #send(args: readonly string[]): void {
    const bulks = args.map(word => `$${word.length}\r\n${word}\r\n`)
    this.#socket.write(`*${args.length}\r\n${bulks.join('')}`)
  }

  #take(bytes: Buffer): void {
    if (this.#socket.destroyed) return
    try {
      for (let rest: Buffer | null = bytes; rest !== null && rest.length > 0;)
        rest = this.#state(rest)
      this.#host.received()
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Empty lines are passed over: a primary sends them while it makes the RDB. */
  #line(bytes: Buffer, take: (line: string) => void): Buffer | null {
    const end = bytes.indexOf(0x0a)
    this.#held = Buffer.concat([this.#held, end < 0 ? bytes : bytes.subarray(0, end)])
    if (this.#held.length > limits.inlineBytesMax)
      throw this.#lost('the reply to PSYNC is too long')
    if (end < 0) return null
    const line = this.#held.latin1Slice().trimEnd()
    this.#held = NO_BYTES
    if (line !== '') take(line)
    return bytes.subarray(end + 1)
  }

  #reply(line: string): void {
    const full = /^\+FULLRESYNC (\w{40}) (\d{1,15})$/.exec(line)
    const from = this.#from
    if (full !== null) {
      const start = { replid: full[1] as string, offset: Number(full[2]), database: 0 }
      this.#history = this.#host.restarted(start, this.#formerReplid)
      this.#state = bytes => this.#line(bytes, head => this.#beginRdb(head))
    } else if (line.startsWith('+CONTINUE') && from !== null) {
      const replid = line.split(' ')[1] ?? from.replid
      if (replid !== this.#replid) throw this.#lost('it has failed over meanwhile')
      this.#history = this.#host.continued(from, replid)
      this.#beginStream()
    } else if (/^-(ERR|NOPERM)/.test(line))
      throw new Refused(
        `the source refuses PSYNC: export an RDB, and use migrate import\n${this.#lost(line.slice(1)).message}`,
      )
    else throw this.#lost(line.slice(1))
  }

  #beginRdb(head: string): void {
    const rdb = this.#history?.rdb as SpoolFile
    if (head.startsWith('$EOF:') && head.length === '$EOF:'.length + MARK_BYTES) {
      const mark = Buffer.from(head.slice(-MARK_BYTES), 'latin1')
      this.#state = bytes => this.#untilMark(rdb, mark, bytes)
    } else if (/^\$[1-9]\d{0,14}$/.test(head)) {
      const size = Number(head.slice(1))
      this.#state = bytes => {
        const count = Math.min(bytes.length, size - rdb.size)
        rdb.append(bytes.subarray(0, count))
        if (rdb.size === size) this.#beginStream()
        return bytes.subarray(count)
      }
    } else throw this.#lost(`it has sent no RDB, but: ${head}`)
  }

  /** Nothing follows the mark before the first acknowledgement. */
  #untilMark(rdb: SpoolFile, mark: Buffer, more: Buffer): null {
    const bytes = Buffer.concat([this.#held, more])
    const end = Math.max(0, bytes.length - MARK_BYTES)
    rdb.append(bytes.subarray(0, end))
    this.#held = bytes.subarray(end)
    if (this.#held.equals(mark)) this.#beginStream()
    return null
  }

  #beginStream(): void {
    const history = this.#history as History
    history.isWhole = true
    this.#state = bytes => {
      history.append(bytes)
      return null
    }
    this.acknowledge(0)
  }
}
