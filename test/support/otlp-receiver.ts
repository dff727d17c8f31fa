// A collector for tests: takes OTLP over HTTP, and decodes the spans (opentelemetry/proto/trace/v1/trace.proto).

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'

export type Attributes = Readonly<Record<string, string | number>>

export type Span = {
  readonly traceId: string
  readonly spanId: string
  /** Empty: it is a root. */
  readonly parentId: string
  readonly name: string
  /** The number of its SpanKind. */
  readonly kind: number
  readonly isServer: boolean
  readonly isFailed: boolean
  /** Unix ns. */
  readonly from: bigint
  readonly to: bigint
  readonly attributes: Attributes
  readonly resource: Attributes
}

/** The fields of one message, by number. */
class Fields {
  readonly #bytes: (readonly [number, Buffer])[] = []
  readonly #numbers = new Map<number, bigint>()

  constructor(message: Uint8Array = new Uint8Array()) {
    const reader = new BinaryReader(message)
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag()
      if (type === WireType.LengthDelimited) this.#bytes.push([field, Buffer.from(reader.bytes())])
      else if (type === WireType.Varint) this.#numbers.set(field, BigInt(reader.uint64()))
      else if (type === WireType.Bit64) this.#numbers.set(field, BigInt(reader.fixed64()))
      else reader.skip(type)
    }
  }

  number(field: number): bigint {
    return this.#numbers.get(field) ?? 0n
  }

  text(field: number, encoding: 'utf8' | 'hex' = 'utf8'): string {
    return this.#bytes.find(([at]) => at === field)?.[1].toString(encoding) ?? ''
  }

  all(field: number): Fields[] {
    return this.#bytes.filter(([at]) => at === field).map(([, bytes]) => new Fields(bytes))
  }

  one(field: number): Fields {
    return this.all(field)[0] ?? new Fields()
  }

  /** A repeated KeyValue with texts and integers. */
  attributes(field: number): Attributes {
    const plain = (value: Fields): string | number => value.text(1) || Number(value.number(3))
    return Object.fromEntries(this.all(field).map(pair => [pair.text(1), plain(pair.one(2))]))
  }
}

function spansOf(request: Buffer): Span[] {
  return new Fields(request).all(1).flatMap(ofResource =>
    ofResource
      .all(2)
      .flatMap(ofScope => ofScope.all(2))
      .map(span => ({
        traceId: span.text(1, 'hex'),
        spanId: span.text(2, 'hex'),
        parentId: span.text(4, 'hex'),
        name: span.text(5),
        kind: Number(span.number(6)),
        isServer: span.number(6) === 2n,
        from: span.number(7),
        to: span.number(8),
        attributes: span.attributes(9),
        isFailed: span.one(15).number(3) === 2n,
        resource: ofResource.one(1).attributes(1),
      })),
  )
}

export class OtlpReceiver {
  readonly spans: Span[] = []
  /** All requests, one character for each byte. */
  raw = ''
  /** It reads requests and never answers. */
  hangs = false
  unanswered = 0
  /** That header of the last request. */
  authorization: string | undefined
  readonly #server = createServer((request, response) => {
    this.authorization = request.headers.authorization
    const take = (body: Buffer): void => {
      if (this.hangs) this.unanswered += 1
      else if (request.url !== '/v1/traces') response.writeHead(404).end()
      else {
        this.raw += body.toString('latin1')
        for (const span of spansOf(body)) this.spans.push(span)
        response.end()
      }
    }
    buffer(request).then(take, () => response.destroy())
  })

  /** @returns its URL without a path */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }
}
