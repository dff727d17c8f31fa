// Requests to a NATS server, with headers and JSON replies, and no repetition behind the caller's back.
//
// https://docs.nats.io/reference/reference-protocols/nats-protocol

import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'

const OPTIONS = { verbose: false, headers: true, no_responders: true }

export class NatsConnection {
  readonly #socket: Socket
  readonly #inbox = `_INBOX.${randomUUID()}`
  /** By the subject of the reply. */
  readonly #awaited = new Map<string, (reply: string | Error) => void>()
  #requests = 0
  #input = ''

  static async open(port: number): Promise<NatsConnection> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true })
    await once(socket, 'connect')
    return new NatsConnection(socket)
  }

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.setEncoding('latin1').on('data', (text: string) => this.#take(text))
    socket.on('error', () => {})
    socket.on('close', () => {
      for (const settle of this.#awaited.values()) settle(new Error('the connection broke'))
    })
    socket.write(`CONNECT ${JSON.stringify(OPTIONS)}\r\nSUB ${this.#inbox}.* 1\r\n`)
  }

  /** @param body ASCII @throws an error of JetStream, and when no reply comes */
  async request<T>(subject: string, body: string, timeoutMs: number, header?: string): Promise<T> {
    if (this.#socket.destroyed) throw new Error('the connection is closed')
    this.#requests += 1
    const replyTo = `${this.#inbox}.${this.#requests}`
    const head = header === undefined ? '' : `NATS/1.0\r\n${header}\r\n\r\n`
    const start = head ? `HPUB ${subject} ${replyTo} ${head.length}` : `PUB ${subject} ${replyTo}`
    this.#socket.write(`${start} ${head.length + body.length}\r\n${head}${body}\r\n`)
    const { promise, resolve } = Promise.withResolvers<string | Error>()
    const timer = setTimeout(() => resolve(new Error(`no reply to ${subject} in time`)), timeoutMs)
    this.#awaited.set(replyTo, resolve)
    const reply = await promise
    clearTimeout(timer)
    this.#awaited.delete(replyTo)
    if (reply instanceof Error) throw reply
    // Only a status, such as 503 for "no responders", comes with headers.
    if (reply.startsWith('NATS/')) throw new Error(`${subject}: ${reply.trim()}`)
    const parsed = JSON.parse(reply) as T & { error?: { description: string } }
    if (parsed.error !== undefined) throw new Error(parsed.error.description)
    return parsed
  }

  close(): void {
    this.#socket.destroy()
  }

  #take(text: string): void {
    this.#input += text
    for (let end = this.#input.indexOf('\r\n'); end >= 0; end = this.#input.indexOf('\r\n')) {
      const [verb, subject = '', ...rest] = this.#input.slice(0, end).split(' ')
      let next = end + 2
      if (verb === 'MSG' || verb === 'HMSG') {
        next += Number(rest.at(-1)) + 2
        if (next > this.#input.length) return
        this.#awaited.get(subject)?.(this.#input.slice(end + 2, next - 2))
      } else if (verb === 'PING') this.#socket.write('PONG\r\n')
      this.#input = this.#input.slice(next)
    }
  }
}
