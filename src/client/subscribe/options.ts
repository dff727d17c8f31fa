// Options and events of a subscription. Times are in milliseconds.

import { UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import type { ChannelKind } from './message.ts'

/** A channel or pattern. Text is sent in UTF-8. */
export type ChannelName = string | Uint8Array

export type Channels = {
  /** Channels, with the messages of all nodes. */
  readonly channels?: readonly ChannelName[]
  /** Patterns: globs with `*`, `?`, `[a-f]` and `\`. */
  readonly patterns?: readonly ChannelName[]
  /** Sharded channels, with the messages that are published with `sharded`. */
  readonly sharded?: readonly ChannelName[]
}

export type SubscribeNotice =
  /** A node serves a subscription from now on. `again`: it worked before. */
  | {
      readonly type: 'subscribed'
      readonly kind: ChannelKind
      readonly name: string
      readonly node: string
      readonly again: boolean
    }
  /** The node no longer leads a sharded channel. It is subscribed to again at the new leader, and a gap follows. */
  | { readonly type: 'moved'; readonly name: string; readonly from: string }
  /** A call to a node has ended. Its subscriptions are made again at other nodes, and gaps follow. */
  | { readonly type: 'broken'; readonly node: string; readonly reason: string }

export type SubscribeOptions = Channels & {
  /** About the most bytes of messages that the application has not taken. Default: 4 MiB. */
  readonly maxQueuedBytes?: number
  /**
   * What happens beyond `maxQueuedBytes`. `wait`: the client stops reading, and the node queues messages. When its
   * queue is too long, it cuts the client off, and a gap follows. `fail`: the iteration ends with SlowSubscriberError.
   * Default: `wait`.
   */
  readonly whenFull?: 'wait' | 'fail'
  /** Interval of heartbeats, 100 to 60,000. A node that is silent for two of them counts as down. Default: 1,000. */
  readonly heartbeatMs?: number
  /** Ends the subscription. */
  readonly signal?: AbortSignal
  readonly onEvent?: (event: SubscribeNotice) => void
}

export type SubscribePlan = {
  readonly maxQueuedBytes: number
  readonly isWaiting: boolean
  readonly heartbeatMs: number
}

const QUEUED_BYTES = 4 * 1024 * 1024
const HEARTBEAT_MS_MIN = 100
const HEARTBEAT_MS_MAX = 60_000
/** Limits of a node: bytes of a name, and names of one call. */
const CHANNEL_BYTES_MAX = 65_600
const PATTERN_BYTES_MAX = 1_024
export const NAMES_MAX = 262_144

const NAMES = new OptionNames<SubscribeOptions>('subscribe', {
  ...{ channels: true, patterns: true, sharded: true, maxQueuedBytes: true },
  ...{ whenFull: true, heartbeatMs: true, signal: true, onEvent: true },
})

export function subscribePlanOf(options: SubscribeOptions): SubscribePlan {
  const { maxQueuedBytes = QUEUED_BYTES, whenFull = 'wait', heartbeatMs = 1_000 } = options
  if (!(maxQueuedBytes >= 1)) throw new UsageError('maxQueuedBytes must be at least 1')
  if (!(heartbeatMs >= HEARTBEAT_MS_MIN && heartbeatMs <= HEARTBEAT_MS_MAX))
    throw new UsageError(`heartbeatMs must be ${HEARTBEAT_MS_MIN} to ${HEARTBEAT_MS_MAX}`)
  return { maxQueuedBytes, isWaiting: whenFull === 'wait', heartbeatMs }
}

/** All names, each with its kind. */
export function namesOf(channels: Channels): { kind: ChannelKind; bytes: Buffer }[] {
  NAMES.warn(channels)
  const named = (kind: ChannelKind, names: readonly ChannelName[] = []) =>
    names.map(name => ({ kind, bytes: bytesOf(kind, name) }))
  return [
    ...named('channel', channels.channels),
    ...named('pattern', channels.patterns),
    ...named('sharded', channels.sharded),
  ]
}

function bytesOf(kind: ChannelKind, name: ChannelName): Buffer {
  const bytes = typeof name === 'string' ? Buffer.from(name) : Buffer.from(name)
  const most = kind === 'pattern' ? PATTERN_BYTES_MAX : CHANNEL_BYTES_MAX
  if (bytes.length < 1 || bytes.length > most)
    throw new UsageError(`a ${kind} must have 1 to ${most} bytes`)
  return bytes
}
