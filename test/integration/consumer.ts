// One call of GroupService.Consume to a real node.

import { type ClientDuplexStream, credentials } from '@grpc/grpc-js'
import {
  ConsumeRequest,
  type ConsumeResponse,
  type DeepPartial,
} from '../../src/gen/slotcast/v1/consume.ts'
import { GroupServiceClient } from '../../src/gen/slotcast/v1/group_service.ts'

const b = (text: string): Buffer => Buffer.from(text)

/** A call, with what came on it by key. */
export class Consumer {
  readonly #client: GroupServiceClient
  readonly #call: ClientDuplexStream<ConsumeRequest, ConsumeResponse>
  readonly frames: ConsumeResponse[] = []
  #ended = false

  constructor(address: string, frame: DeepPartial<ConsumeRequest>) {
    this.#client = new GroupServiceClient(address, credentials.createInsecure())
    this.#call = this.#client.consume()
    this.#call.on('data', found => this.frames.push(found))
    this.#call.on('error', () => {
      this.#ended = true
    })
    this.#call.on('end', () => {
      this.#ended = true
    })
    this.send(frame)
  }

  send(frame: DeepPartial<ConsumeRequest>): void {
    this.#call.write(ConsumeRequest.fromPartial(frame))
  }

  ids(key: string): string[] {
    return this.#of(key).flatMap(({ entries }) => entries.map(({ entry }) => entry?.id ?? ''))
  }

  token(key: string): Buffer {
    return this.#of(key).at(-1)?.resumeToken ?? Buffer.alloc(0)
  }

  #of(key: string) {
    return this.frames.flatMap(({ entries }) => entries).filter(each => each.key.equals(b(key)))
  }

  get settled(): string[] {
    return this.frames.flatMap(({ settled }) =>
      settled.map(({ tag, outcome }) =>
        outcome?.$case === 'count' ? `${tag}=${outcome.value}` : `${tag}:${outcome?.$case}`,
      ),
    )
  }

  get isOver(): boolean {
    return this.#ended
  }

  close(): void {
    this.#call.cancel()
    this.#client.close()
  }
}
