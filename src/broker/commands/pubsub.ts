// The commands of publish and subscribe.
//
// SUBSCRIBE and its like are answered by one push message for each name, and by no other reply. They and PUBLISH wait
// for all earlier commands. So a subscription begins at its place in the pipeline, and subscribers can read what was
// written before the PUBLISH.

import type { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { isError } from '../../machine/command.ts'
import { keyAt, keysFrom } from '../../machine/commands/command-info.ts'
import { matchingTooLong, readGlob } from '../../machine/glob.ts'
import { channelTooLong } from '../../machine/replies/refusals.ts'
import {
  array,
  bulk,
  fail,
  integer,
  NULL,
  ONE,
  type Reply,
  text,
  ZERO,
} from '../../machine/replies/reply.ts'
import { badSubcommand } from '../../machine/stream/commands/group-lookup.ts'
import type { BrokerContext } from '../broker-context.ts'
import { oomBecause } from '../memory/oom-replies.ts'
import { NO_POSITION, type RunCommand } from '../node-command.ts'
import type { PubSub } from '../pubsub/pubsub.ts'
import { bytesOf, type PubSubChannel, Subscriptions } from '../pubsub/subscriber.ts'
import type { NameKind } from '../pubsub/subscription-table.ts'
import type { Session } from '../sessions/session.ts'
import { type Behaviours, container } from './define.ts'

type PubSubContext = Pick<BrokerContext, 'pubsub' | 'keyspaceEvents' | 'scripts'>

const needsPush = fail(
  'ERR subscriptions need a connection that messages can be pushed to: use RESP, or the PubSubService of gRPC',
)

function subscriptionsOf(session: Session): Subscriptions {
  session.subscriptions ??= new Subscriptions(session)
  return session.subscriptions
}

/** The commands that begin subscriptions. */
const WORDS: Readonly<Record<NameKind, string>> = {
  channels: 'subscribe',
  patterns: 'psubscribe',
  shardChannels: 'ssubscribe',
}

/** The number in a confirmation: Redis counts sharded channels apart. */
function countOf(kind: NameKind, client: Subscriptions): Reply {
  return integer(kind === 'shardChannels' ? client.shardChannels.size : client.count)
}

function subscribe(kind: NameKind): RunCommand<PubSubContext> {
  const word = text(WORDS[kind])
  return ({ pubsub: { subscriptions } }, session, argv) => {
    if (session.client.deliver === undefined) return needsPush
    const client = subscriptionsOf(session)
    let longest = 0
    for (let i = 1; i < argv.count; i += 1) longest = Math.max(longest, argv.length(i))
    const refusal = subscriptions.refusal(kind, client, argv.count - 1, longest)
    if (refusal !== null) return refusal
    // Asked before, since one command may subscribe to gigabytes of patterns.
    let bytes = 0
    for (let i = 1; i < argv.count; i += 1) bytes += bytesOf(argv.latin1(i), kind === 'patterns')
    if (!session.received.take(bytes))
      return oomBecause('The subscriptions would exceed cluster.limits.received_bytes_max.')
    session.received.take(-bytes)
    const pushes: Reply[][] = []
    for (let i = 1; i < argv.count; i += 1) {
      subscriptions.subscribe(kind, client, argv.latin1(i))
      pushes.push([word, bulk(Buffer.from(argv.bytes(i))), countOf(kind, client)])
    }
    return { kind: 'pushes', pushes }
  }
}

function unsubscribe(kind: NameKind): RunCommand<PubSubContext> {
  const word = text(WORDS[kind].replace('sub', 'unsub'))
  return ({ pubsub: { subscriptions } }, session, argv) => {
    if (session.client.deliver === undefined) return needsPush
    const client = subscriptionsOf(session)
    const pushes: Reply[][] = []
    const leave = (name: string, bytes: Buffer): void => {
      subscriptions.unsubscribe(kind, client, name)
      pushes.push([word, bulk(bytes), countOf(kind, client)])
    }
    if (argv.count === 1) {
      for (const { name, bytes } of [...client[kind]]) leave(name, bytes)
      if (pushes.length === 0) pushes.push([word, NULL, countOf(kind, client)])
    }
    for (let i = 1; i < argv.count; i += 1) leave(argv.latin1(i), Buffer.from(argv.bytes(i)))
    return { kind: 'pushes', pushes }
  }
}

/** SSUBSCRIBE is refused in a transaction, as in Redis. */
function ssubscribe(): RunCommand<PubSubContext> {
  const run = subscribe('shardChannels')
  const refused = fail("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client")
  return (context, session, argv, position) =>
    position === NO_POSITION ? refused : run(context, session, argv, position)
}

function countReply(count: number): Reply {
  if (count === 0) return ZERO
  return count === 1 ? ONE : integer(count)
}

function publish(send: (pubsub: PubSub, argv: Argv) => number): RunCommand<PubSubContext> {
  return ({ keyspaceEvents, pubsub, scripts }, session, argv) => {
    if (argv.length(1) > limits.channelBytesMax) return channelTooLong
    // If the client is subscribed itself, its message comes after the reply.
    if (session.subscriptions !== null) session.holdMessages()
    // Events and messages of earlier commands, perhaps of the same transaction, are published first.
    keyspaceEvents.flush()
    scripts.observer.flush()
    return countReply(send(pubsub, argv))
  }
}

/** PUBSUB CHANNELS and SHARDCHANNELS. */
function channels(
  of: (pubsub: PubSub) => ReadonlyMap<string, PubSubChannel>,
): RunCommand<PubSubContext> {
  return ({ pubsub }, _session, argv) => {
    if (argv.count > 3) return badSubcommand('PUBSUB', argv.latin1(1))
    const pattern = argv.count === 3 ? readGlob(argv.latin1(2)) : null
    if (isError(pattern)) return pattern
    const items: Reply[] = []
    for (const { name, bytes } of of(pubsub).values()) {
      const fits = pattern === null || pubsub.listingTime.matches(pattern, name)
      if (fits === null) return matchingTooLong
      if (fits) items.push(bulk(bytes))
    }
    return array(items)
  }
}

/** PUBSUB NUMSUB and SHARDNUMSUB. */
function counts(
  of: (pubsub: PubSub) => ReadonlyMap<string, PubSubChannel>,
): RunCommand<PubSubContext> {
  return ({ pubsub }, _session, argv) => {
    const items: Reply[] = []
    for (let i = 2; i < argv.count; i += 1) {
      const count = of(pubsub).get(argv.latin1(i))?.subscribers.size ?? 0
      items.push(bulk(Buffer.from(argv.bytes(i))), integer(count))
    }
    return array(items)
  }
}

const HELP: readonly string[] = [
  'CHANNELS [<pattern>]',
  "    Return the currently active channels matching a <pattern> (default: '*').",
  'NUMPAT',
  '    Return number of subscriptions to patterns.',
  'NUMSUB [<channel> ...]',
  '    Return the number of subscribers for the specified channels, excluding',
  '    pattern subscriptions(default: no channels).',
  'SHARDCHANNELS [<pattern>]',
  "    Return the currently active shard level channels matching a <pattern> (default: '*').",
  'SHARDNUMSUB [<shardchannel> ...]',
  '    Return the number of subscribers for the specified shard level channel(s)',
]

/** The traits of all commands that begin or end subscriptions. */
const IN_PLACE = { barrier: true, alwaysReplies: true, whileSubscribed: true } as const
const OF_SHARDS = { ...IN_PLACE, keys: keysFrom(1, 'NOT_KEY'), sharded: true } as const
/** The traits of PUBLISH and SPUBLISH. */
const PUBLISHING = { barrier: true, channels: { last: 1, arePatterns: false } }
const ALL_CHANNELS = { last: Number.POSITIVE_INFINITY, arePatterns: false }
const ALL_PATTERNS = { ...ALL_CHANNELS, arePatterns: true }

export const PUBSUB_COMMANDS: Behaviours<PubSubContext> = {
  subscribe: { ...IN_PLACE, channels: ALL_CHANNELS, run: subscribe('channels') },
  unsubscribe: { ...IN_PLACE, run: unsubscribe('channels') },
  psubscribe: { ...IN_PLACE, channels: ALL_PATTERNS, run: subscribe('patterns') },
  punsubscribe: { ...IN_PLACE, run: unsubscribe('patterns') },
  publish: { ...PUBLISHING, run: publish((pubsub, argv) => pubsub.publish(argv)) },
  ssubscribe: { ...OF_SHARDS, channels: ALL_CHANNELS, run: ssubscribe() },
  sunsubscribe: { ...OF_SHARDS, run: unsubscribe('shardChannels') },
  spublish: {
    ...PUBLISHING,
    atLeader: 'write',
    keys: keyAt(1, 'NOT_KEY'),
    sharded: true,
    run: publish((pubsub, argv) => pubsub.publishSharded(argv)),
  },
  pubsub: container<PubSubContext>(
    'pubsub',
    {
      channels: channels(pubsub => pubsub.subscriptions.channels),
      numpat: ({ pubsub }) => integer(pubsub.subscriptions.patterns.size),
      numsub: counts(pubsub => pubsub.subscriptions.channels),
      shardchannels: channels(pubsub => pubsub.subscriptions.shardChannels),
      shardnumsub: counts(pubsub => pubsub.subscriptions.shardChannels),
    },
    HELP,
  ),
}
