// Calls about one stream or group, with plain words if it does not exist.

import { onParts, type Parts, PartsRefused, partsOf } from '../../api/parts.ts'
import { OperationalError } from '../../base/errors.ts'
import { AnyNode } from './any-node.ts'
import { executeAt } from './calls.ts'
import { CallError } from './connection.ts'
import type { ControlFlags } from './flags.ts'
import { refuse } from './output/output.ts'
import { safeText } from './output/untrusted.ts'
import { runner } from './runner.ts'
import { nameWord, parseName, shownName } from './shell-words.ts'

const MISSING = /^(?:NOGROUP|WRONGTYPE|ERR no such key|ERR The XGROUP subcommand requires the key)/

/** `group` is empty for a command without one. */
export type Names = { readonly key: Buffer; readonly group: Buffer }

/**
 * Runs `work` on the stream and the group that the first two arguments name.
 *
 * @throws OperationalError that says which of them is missing, or what `work` throws
 */
export async function withNames<R>(
  flags: ControlFlags,
  [stream = '', group = '']: readonly string[],
  work: (cluster: AnyNode, names: Names) => Promise<R>,
): Promise<R> {
  const names = { key: parseName(stream), group: parseName(group) }
  const cluster = await AnyNode.at(flags.address)
  try {
    return await work(cluster, names)
  } catch (error) {
    if (error instanceof PartsRefused) refuse(safeText(error.message))
    const cause = error instanceof OperationalError ? error.cause : null
    if (!(cause instanceof CallError && MISSING.test(cause.message))) throw error
    await requireStream(cluster, flags, names.key)
    if (!cause.message.startsWith('NOGROUP')) throw error
    const list = `${flags.invocation} groups ${nameWord(names.key)}`
    return refuse(
      `${shownName(names.key)} has no group ${shownName(names.group)} (NOGROUP): \`${list}\` lists them`,
    )
  }
}

/** As `withNames`, for work that also takes the name of a partitioned queue. */
export function withParts<R>(
  flags: ControlFlags,
  args: readonly string[],
  work: (cluster: AnyNode, names: Names, parts: Parts) => Promise<R>,
): Promise<R> {
  return withNames(flags, args, (cluster, names) =>
    onParts(runner(cluster), names.key, parts => work(cluster, names, parts)),
  )
}

/** @throws OperationalError unless `key` is a stream or a queue. A user who may not ask for its type is let through */
export async function requireStream(
  cluster: AnyNode,
  flags: ControlFlags,
  key: Buffer,
): Promise<void> {
  const reply = await cluster
    .atLeader(address => executeAt(address, ['TYPE', key]))
    .catch(() => null)
  const type = reply?.kind?.$case === 'simple' ? reply.kind.value : 'stream'
  if (type === 'none')
    refuse(`there is no stream ${shownName(key)}: \`${flags.invocation} streams\` lists them`)
  const parts = type === 'list' ? await partsOf(runner(cluster), key).catch(() => null) : null
  if (type !== 'stream' && !parts?.count) refuse(`${shownName(key)} is a ${type}, not a stream`)
}
