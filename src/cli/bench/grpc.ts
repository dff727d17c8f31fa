// The gRPC client of `slotcast bench`: one CommandService.Session per connection, with hand-written frames.
//
// The load generator shares the machine with what it measures, so an answer that
// is as expected costs it a few bytes looked at, not an object.

import type { Client, ClientDuplexStream, ServiceError } from '@grpc/grpc-js'
import { ProtobufReader } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import { credentialsOf } from '../../client/credentials.ts'
import { reasonOf } from '../../client/routes/seed-survey.ts'
import { dial } from '../../client/session/dial.ts'
import { CallResult, CommandServiceService } from '../../gen/slotcast/v1/command_service.ts'
import type { Access } from '../access-flags.ts'
import type { BenchWire, WireCommand, WireListener, WireProtocol } from './protocol.ts'

// Tags (number << 3 | wire type) of SessionResponse, CallResult and Reply.
const FIELD_RESULTS = 0x0a
const FIELD_TAG = 0x08
const FIELD_REPLY = 0x12
const FIELD_BULK = 0x22
/** Tag and length of an argument. */
const FIELD_BYTES_MAX = 6
/** Tags, lengths and the call's tag. */
const CALL_BYTES_MAX = 32

const identity = (bytes: Buffer): Buffer => bytes

export const sessionProtocol: WireProtocol = {
  name: 'grpc',
  encode(args) {
    const length = args.reduce((sum, word) => sum + FIELD_BYTES_MAX + word.length, 0)
    const writer = new ProtobufWriter(Buffer.allocUnsafeSlow(length))
    for (const word of args) writer.bytes(2, word, true)
    return writer.take()
  },
  connect: (address, listener, access) => new SessionWire(address, listener, access),
}

class SessionWire implements BenchWire {
  readonly #client: Client
  readonly #stream: ClientDuplexStream<Buffer, Buffer>
  readonly #listener: WireListener
  readonly #writer = new ProtobufWriter()
  readonly #fields = new ProtobufReader()
  #isOpen = true

  constructor(address: string, listener: WireListener, access: Access = {}) {
    this.#listener = listener
    this.#client = dial(address, credentialsOf({ ...access, proxy: false }), { pings: false })
    const { path } = CommandServiceService.session
    this.#stream = this.#client.makeBidiStreamRequest(path, identity, identity)
    this.#stream.on('data', (bytes: Buffer) => this.#take(bytes))
    this.#stream.on('error', error => this.#break(reasonOf(error as ServiceError)))
    this.#stream.on('end', () => this.#break('the session was ended'))
  }

  send(commands: readonly WireCommand[], tags: readonly number[]): void {
    const writer = this.#writer
    for (const [i, command] of commands.entries()) {
      writer.reserve(command.length + CALL_BYTES_MAX)
      const at = writer.open(1, command.length)
      writer.uint(1, tags[i] ?? 0)
      writer.raw(command)
      writer.close(at)
    }
    this.#stream.write(writer.take())
  }

  close(): void {
    this.#isOpen = false
    this.#stream.on('error', () => {})
    this.#stream.cancel()
    this.#client.close()
  }

  #break(reason: string): void {
    if (!this.#isOpen) return
    this.close()
    this.#listener.broken(reason)
  }

  #take(bytes: Buffer): void {
    const fields = this.#fields
    fields.begin(bytes)
    for (let tag = fields.tag(); tag === FIELD_RESULTS; tag = fields.tag()) {
      const outer = fields.open()
      this.#report(bytes, fields.position, fields.end)
      fields.close(outer)
    }
    this.#listener.batch()
  }

  #report(bytes: Buffer, from: number, to: number): void {
    const fields = this.#fields
    if (fields.tag() === FIELD_TAG) {
      const tag = fields.varint()
      if (fields.tag() === FIELD_REPLY) {
        const reply = fields.passBytes()
        if (bytes[reply] === FIELD_BULK) {
          this.#listener.done(tag, bytes, reply, to)
          return
        }
      }
    }
    this.#reportRare(CallResult.decode(bytes.subarray(from, to)), bytes, from, to)
  }

  #reportRare({ tag, outcome }: CallResult, bytes: Buffer, from: number, to: number): void {
    const number = Number(tag)
    switch (outcome?.$case) {
      case 'reply':
        if (outcome.value.kind?.$case === 'error') {
          this.#listener.failed(number, outcome.value.kind.value.text)
        } else this.#listener.done(number, bytes, from, to)
        break
      case 'redirect': {
        const address = outcome.value.text.split(' ')[2]
        if (address === undefined) this.#listener.failed(number, outcome.value.text)
        else this.#listener.moved(number, address)
        break
      }
      case 'error':
        this.#listener.failed(number, outcome.value.text)
        break
      case undefined:
        this.#listener.failed(number, 'an answer without an outcome')
    }
  }
}
