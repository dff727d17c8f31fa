// CommandService.Execute: any command, in one call.

import { ProtobufError } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { lengthGuess, writeReply } from './reply-writer.ts'
import { SessionReader } from './session-reader.ts'
import { sessionFault } from './session-stream.ts'
import type { Mapping } from './unary.ts'

/** More than tags and lengths around a reply take. */
const AROUND_BYTES = 64

/** The bytes of a message whose first field is `reply`. */
export function replyMessage(reply: Reply): Buffer {
  const frame = new ProtobufWriter(Buffer.allocUnsafe(lengthGuess(reply) + AROUND_BYTES))
  writeReply(frame, 1, reply)
  return frame.take()
}

/** Requests and responses are bytes. */
export function executeMapping(): Mapping<Buffer, Buffer> {
  let reader: SessionReader | null = null
  return {
    command: [
      (request, args) => {
        reader ??= new SessionReader(args)
        try {
          reader.execute(request)
        } catch (fault) {
          if (fault instanceof ProtobufError) return `malformed ExecuteRequest: ${fault.message}`
          throw fault
        }
        return reader.fault ?? sessionFault(args)
      },
    ],
    producer: () => reader?.producer ?? null,
    answer: replyMessage,
    alone: () => true,
  }
}
