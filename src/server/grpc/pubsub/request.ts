// Checks the frames of Subscribe, and writes the commands for their changes.

import { limits } from '../../../base/limits.ts'
import { type SubscriptionChange, SubscriptionKind } from '../../../gen/slotcast/v1/pubsub.ts'
import type { ArgvBuilder } from '../argv-builder.ts'

/** Names in one frame. */
const NAMES_MAX = limits.subscriptionsPerClientMax

/** A subscription to begin or to end, which becomes one command. */
export type SubscribeCommand = {
  readonly kind: SubscriptionKind
  readonly begins: boolean
  readonly name: Buffer
}

/** The commands for `changes`, or what is wrong with them. */
export function subscribeCommandsOf(
  changes: readonly SubscriptionChange[],
): SubscribeCommand[] | string {
  const commands: SubscribeCommand[] = []
  for (const { kind: asked, subscribe, unsubscribe } of changes) {
    const kind = kindOf(asked)
    if (kind === null) return 'changes: the kind is unknown'
    if (commands.length + subscribe.length + unsubscribe.length > NAMES_MAX)
      return `changes: over ${NAMES_MAX} names in one frame`
    for (const name of subscribe) commands.push({ kind, begins: true, name })
    for (const name of unsubscribe) commands.push({ kind, begins: false, name })
  }
  if (commands.some(({ name }) => name.length === 0)) return 'changes: a name is empty'
  return commands
}

function kindOf(kind: SubscriptionKind): SubscriptionKind | null {
  switch (kind) {
    case SubscriptionKind.SUBSCRIPTION_KIND_UNSPECIFIED:
    case SubscriptionKind.SUBSCRIPTION_KIND_CHANNEL:
      return SubscriptionKind.SUBSCRIPTION_KIND_CHANNEL
    case SubscriptionKind.SUBSCRIPTION_KIND_PATTERN:
    case SubscriptionKind.SUBSCRIPTION_KIND_SHARDED:
      return kind
    default:
      return null
  }
}

/** Writes a command for the broker. @returns what is wrong with it, or null */
export function writeSubscribeCommand(
  args: ArgvBuilder,
  { kind, begins, name }: SubscribeCommand,
): string | null {
  args.begin()
  if (kind === SubscriptionKind.SUBSCRIPTION_KIND_PATTERN)
    args.text(begins ? 'PSUBSCRIBE' : 'PUNSUBSCRIBE')
  else if (kind === SubscriptionKind.SUBSCRIPTION_KIND_SHARDED)
    args.text(begins ? 'SSUBSCRIBE' : 'SUNSUBSCRIBE')
  else args.text(begins ? 'SUBSCRIBE' : 'UNSUBSCRIBE')
  args.bytes(name)
  return args.finish()
}
