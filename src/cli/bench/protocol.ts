// The interface between the load of `slotcast bench` and its protocols.

import type { Access } from '../access-flags.ts'

/** A command in the wire format of its protocol. It is encoded once and sent many times. */
export type WireCommand = Buffer

export type BenchWire = {
  /** Sends `commands` in one write. The answer to `commands[i]` has the tag `tags[i]`. */
  send(commands: readonly WireCommand[], tags: readonly number[]): void
  close(): void
}

/** Receives the answers. `batch` is called after all answers of one read from the socket. */
export type WireListener = {
  /** `bytes` holds the reply in the protocol's format, and is valid only during the call. */
  done(tag: number, bytes: Buffer, from: number, to: number): void
  /** The command was not executed, because `address` serves its key. */
  moved(tag: number, address: string): void
  failed(tag: number, text: string): void
  batch(): void
  /** The connection is lost. The outcome of unanswered commands is unknown. */
  broken(reason: string): void
}

export type WireProtocol = {
  encode(args: readonly Buffer[]): WireCommand
  /** @param access absent: without TLS and without a login */
  /** As in the names of a node's options. */
  readonly name?: 'grpc' | 'resp'
  connect(address: string, listener: WireListener, access?: Access): BenchWire
}

/** A stream ID in a reply of either protocol. Nothing else there has ten digits and a dash. */
export function findId(bytes: Buffer, from: number, to: number): string | null {
  return /\d{10,}-\d+/.exec(bytes.latin1Slice(from, to))?.[0] ?? null
}
