// What a server provides for each of its sessions.

import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import type { Publication } from '../pubsub/publication.ts'
import type { Moved } from '../pubsub/subscriber.ts'

/**
 * The server's end of a session. Its methods may call the broker. Commands that they execute run at the end of the
 * turn. Sessions that they disconnect get no more replies and are cleaned up then.
 */
export interface SessionClient {
  /** Called once for each `execute`, in ordered sessions in the order of the calls. */
  answer(tag: number, reply: Reply): void
  /** A command has failed. This is called at once, while `answer` may still wait for earlier commands. */
  commandFailed?(error: ErrorReply): void
  /** A command is done whose reply the client does not want (CLIENT REPLY). */
  replySuppressed?(): void
  /** A bug prevented a reply: end the connection or the call at once. Absent: there is nothing to end. */
  broken?(): void
  /** The session takes commands again after `execute` returned false. It may execute at once. */
  resume(): void
  /** The broker ends the session (QUIT, CLIENT KILL): send the replies so far, then close and disconnect. */
  close(reason: string): void
  /** A message that the session subscribed to. Absent: this client cannot get messages. */
  deliver?(publication: Publication): void
  /**
   * A subscription to a sharded channel ended because the channel moved. Absent: `push` tells the client in Redis'
   * words.
   */
  moved?(notice: Moved): void
  /** Sends something that is no reply to a command. */
  push?(reply: Reply): void
  /**
   * Sends bytes as they are, which must not change. Absent: this client cannot get them.
   *
   * @param written is called when the system has taken them, unless the session ends first
   */
  sendRaw?(bytes: Buffer, written: () => void): void
  /** Keeps messages until `releaseMessages`, so that they come after the reply that is given meanwhile. */
  holdMessages?(): void
  releaseMessages?(): void
  /**
   * Bytes in the server's buffers: received and incomplete, and not yet sent. Absent: the server does not count them.
   */
  buffers?(): { readonly input: number; readonly output: number }
  /**
   * Ends the session at once, without the replies that are still missing, because the node holds too much for it. It
   * may be called within `execute`. Absent: the session is closed.
   */
  cut?(reason: string): void
}
