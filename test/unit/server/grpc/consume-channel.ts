// The client's side of a Consume call, for tests without a connection.

import { EventEmitter } from 'node:events'
import { ConsumeResponse } from '../../../../src/gen/slotcast/v1/consume.ts'
import type { GrpcFailure } from '../../../../src/grpc/grpc-message.ts'

export class FakeChannel extends EventEmitter {
  readonly address = 'c:1'
  readonly frames: ConsumeResponse[] = []
  room = true
  paused = false
  ended = false
  failure: GrpcFailure | null = null

  write(frame: Buffer): boolean {
    this.frames.push(ConsumeResponse.decode(frame))
    return this.room
  }

  end(refusal?: GrpcFailure): void {
    if (refusal === undefined) this.ended = true
    else this.failure = refusal
  }

  pause(): void {
    this.paused = true
  }

  resume(): void {
    this.paused = false
  }

  /** Entries that came, as `key:id`, those that may have come before with a `*`. */
  get entries(): string[] {
    return this.frames.flatMap(({ entries }) =>
      entries.flatMap(({ key, entries: found }) =>
        found.map(({ entry, redelivered }) => `${key}:${entry?.id}${redelivered ? '*' : ''}`),
      ),
    )
  }

  get ends(): string[] {
    return this.frames.flatMap(({ ended }) =>
      ended.map(({ key, reason }) => `${key}:${reason?.$case}:${reason?.value.text}`),
    )
  }

  token(key: string): string {
    const found = this.frames.flatMap(({ entries }) => entries)
    return found.findLast(each => each.key.toString() === key)?.resumeToken.toString() ?? ''
  }
}
