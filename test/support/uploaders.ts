// Clients that append a value to a stream, one for each way into a node. Each has a connection of its own.

import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { connect } from 'node:http2'
import { gzipSync } from 'node:zlib'
import {
  ExecuteRequest,
  SessionRequest,
  SessionResponse,
} from '../../src/gen/slotcast/v1/command_service.ts'
import { JobServiceAddRequest } from '../../src/gen/slotcast/v1/job_service.ts'
import { PREFIX_BYTES, prefixed } from '../../src/grpc/grpc-message.ts'
import { Connection, type Plain, Refused } from '../chaos/connection.ts'

export type ClientPorts = { readonly resp: number; readonly grpc: number; readonly http: number }
/** `send` gives the text of an error, or '' if the value was added. */
type Uploader = { send(): Promise<string>; close(): void }
type Open = (ports: ClientPorts, key: string, value: string) => Promise<Uploader>

const WITHIN_MS = 120_000
/** A transaction has the value in entries of this size. */
const PIECE_BYTES = 10 * 1024

const wordsOf = (key: string, value: string): string[] => ['XADD', key, '*', 'v', value]
const argvOf = (key: string, value: string): Buffer[] =>
  wordsOf(key, value).map(word => Buffer.from(word))

async function overResp(port: number, commands: readonly string[][]): Promise<Uploader> {
  const connection = await Connection.open(port)
  const send = async (): Promise<string> => {
    const replies: Plain[] = await Promise.all(
      commands.map(words => connection.ask(words, WITHIN_MS)),
    )
    return replies.find(reply => reply instanceof Refused)?.text ?? ''
  }
  return { send, close: () => connection.close() }
}

function channel(port: number, method: string, headers: object = {}) {
  const session = connect(`http://127.0.0.1:${port}`, { maxSessionMemory: 1024 }).on(
    'error',
    () => {},
  )
  const head = {
    ':method': 'POST',
    ':path': `/slotcast.v1.${method}`,
    'content-type': 'application/grpc',
  }
  return {
    call: () => session.request({ ...head, ...headers }).on('error', () => {}),
    close: () => session.destroy(),
  }
}

async function unary(
  port: number,
  method: string,
  message: Uint8Array,
  isZipped = false,
): Promise<Uploader> {
  const { call, close } = channel(port, method, isZipped ? { 'grpc-encoding': 'gzip' } : {})
  const bytes = prefixed(isZipped ? gzipSync(message) : message).fill(Number(isZipped), 0, 1)
  const send = (): Promise<string> =>
    new Promise(resolve => {
      // JobService has an error for each job in its answer.
      const stream = call().on('data', data => {
        const error = /OOM [ -~]*/.exec(String(data))
        if (error !== null) resolve(error[0])
      })
      for (const event of ['response', 'trailers'])
        stream.on(event, headers => {
          if ('grpc-status' in headers) resolve(decodeURI(headers['grpc-message'] ?? ''))
        })
      stream.on('close', () => resolve('the call broke')).end(bytes)
    })
  return { send, close }
}

function execute(isZipped: boolean): Open {
  return ({ grpc }, key, value) => {
    const message = ExecuteRequest.encode(ExecuteRequest.create({ argv: argvOf(key, value) }))
    return unary(grpc, 'CommandService/Execute', message.finish(), isZipped)
  }
}

function overHttp(headers: Record<string, string>): Open {
  return async ({ http: port }, key, value) => {
    const agent = new Agent({ keepAlive: true })
    const target = {
      host: '127.0.0.1',
      port,
      agent,
      method: 'POST',
      path: `/v1/streams/${encodeURIComponent(key)}`,
    }
    const body = Buffer.from(JSON.stringify({ v: value }))
    const send = async (): Promise<string> => {
      const sent = request({
        ...target,
        headers: { 'content-type': 'application/json', ...headers },
      })
      const [response] = await once(sent.on('error', () => {}).end(body), 'response')
      const text = (await response.toArray()).join('')
      return response.statusCode < 300 ? '' : `${response.statusCode} ${text}`
    }
    return { send, close: () => agent.destroy() }
  }
}

export const UPLOADERS = {
  RESP: ({ resp }, key, value) => overResp(resp, [wordsOf(key, value)]),
  MULTI: ({ resp }, key, value) => {
    const adds = Array(Math.ceil(value.length / PIECE_BYTES)).fill(
      wordsOf(key, value.slice(0, PIECE_BYTES)),
    )
    return overResp(resp, [['MULTI'], ...adds, ['EXEC']])
  },
  unary: execute(false),
  gzip: execute(true),
  Session: async ({ grpc }, key, value) => {
    const { call, close } = channel(grpc, 'CommandService/Session')
    const stream = call()
    const frames = stream[Symbol.asyncIterator]()
    const frame = SessionRequest.create({ calls: [{ tag: 1n, argv: argvOf(key, value) }] })
    const bytes = prefixed(SessionRequest.encode(frame).finish())
    const send = async (): Promise<string> => {
      stream.write(bytes)
      const { value: answer, done } = await frames.next()
      if (done) throw new Error('the session broke')
      const outcome = SessionResponse.decode(answer.subarray(PREFIX_BYTES)).results[0]?.outcome
      if (outcome?.$case === 'reply') return ''
      return outcome !== undefined && 'text' in outcome.value ? outcome.value.text : 'MOVED'
    }
    return { send, close }
  },
  JobService: ({ grpc }, queue, value) => {
    const message = JobServiceAddRequest.create({ queue, jobs: [{ data: Buffer.from(value) }] })
    return unary(grpc, 'JobService/Add', JobServiceAddRequest.encode(message).finish())
  },
  HTTP: overHttp({}),
  chunked: overHttp({ 'transfer-encoding': 'chunked' }),
} satisfies Record<string, Open>
