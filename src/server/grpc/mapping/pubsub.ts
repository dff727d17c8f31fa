// PubSubService as commands, as far as its calls are single ones.

import type { Publication, PubSubServiceService } from '../../../gen/slotcast/v1/pubsub_service.ts'
import type { ArgvBuilder } from '../argv-builder.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import { each, type Fault, flag, option, some } from './writing.ts'

/** Writes the command that publishes. */
export function writePublication(args: ArgvBuilder, publication: Publication): Fault {
  const { channel, payload, sharded } = publication
  args.text(sharded ? 'SPUBLISH' : 'PUBLISH')
  args.bytes(channel)
  args.bytes(payload)
  return channel.length === 0 ? 'channel is required' : null
}

export const pubsubMappings: Mappings<PubSubServiceService, 'publishBatch'> = {
  publish: {
    command: [
      ({ publication }, args) =>
        publication === undefined ? 'publication is required' : writePublication(args, publication),
    ],
    answer: reply => ({ receivers: read.count(reply) }),
  },
  listChannels: {
    command: ['PUBSUB', flag('sharded', 'SHARDCHANNELS', 'CHANNELS'), option('', 'match')],
    answer: reply => ({ channels: read.items(reply).map(read.bytes) }),
  },
  countSubscribers: {
    command: [
      some('channels'),
      'PUBSUB',
      flag('sharded', 'SHARDNUMSUB', 'NUMSUB'),
      each('channels'),
    ],
    answer(reply) {
      // Names and counts in turn.
      const counts = read.items(reply).filter((_, i) => i % 2 === 1)
      return { subscribers: counts.map(read.count) }
    },
  },
  countPatterns: {
    command: ['PUBSUB', 'NUMPAT'],
    answer: reply => ({ patterns: read.count(reply) }),
  },
}
