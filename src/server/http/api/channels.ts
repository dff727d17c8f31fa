// The channels that have subscribers on any node.

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Channel } from '../../../api/schemas/nodes.ts'
import { type Arg, bufferOf, listOf, numberOf } from '../../../api/value.ts'
import { itemsOf } from '../entry-json.ts'
import type { Commands, NamedNode } from './commands.ts'
import type { Handlers } from './handler.ts'
import { argOf, bytesOf, plainOf } from './replies.ts'

/** Names that are looked at between two pauses for other work. */
const SLICE = 5_000
/** The names that one node adds to a page. */
const NAMES_BYTES_MAX = 1024 * 1024

const KINDS = [
  { sharded: false, names: 'CHANNELS', counts: 'NUMSUB' },
  { sharded: true, names: 'SHARDCHANNELS', counts: 'SHARDNUMSUB' },
] as const

/** The name is latin1 text, which sorts as its bytes do. */
type Found = { readonly name: string; readonly sharded: boolean; readonly subscribers: number }

/** The first channels of one kind on one node. `end`: later ones are left out; null: none is. */
type Share = { readonly found: readonly Found[]; readonly end: string | null }

async function shareOf(
  commands: Commands,
  node: NamedNode,
  kind: (typeof KINDS)[number],
  pattern: readonly Arg[],
  count: number,
): Promise<Share> {
  const all = itemsOf(await commands.readReply(['PUBSUB', kind.names, ...pattern], node))
  let names: string[] = []
  for (let at = 0; at < all.length; at += SLICE) {
    if (at > 0) await nextTurn()
    const last = names[count - 1]
    const more = all.slice(at, at + SLICE).map(item => bufferOf(plainOf(item)).toString('latin1'))
    const earlier = last === undefined ? more : more.filter(name => name < last)
    names = [...names, ...earlier].sort().slice(0, count)
  }
  let bytes = 0
  names = names.filter(name => {
    bytes += name.length
    return bytes <= NAMES_BYTES_MAX
  })
  if (names.length === 0) return { found: [], end: null }
  const args = ['PUBSUB', kind.counts, ...names.map(name => Buffer.from(name, 'latin1'))]
  const counts = listOf(await commands.read(args, node))
  const { sharded } = kind
  return {
    found: names.map((name, i) => ({ name, sharded, subscribers: numberOf(counts[2 * i + 1]) })),
    end: names.length < all.length ? (names.at(-1) ?? null) : null,
  }
}

export const channelHandlers = {
  async listChannels({ commands, query: { match, count } }) {
    const pattern = match === undefined ? [] : [argOf(match)]
    const { parts, missing } = await commands.onEach(async node => {
      const [patterns, shares] = await Promise.all([
        commands.read(['PUBSUB', 'NUMPAT'], node),
        Promise.all(KINDS.map(kind => shareOf(commands, node, kind, pattern, count))),
      ])
      return { patterns: numberOf(patterns), shares }
    })
    const shares = parts.flatMap(({ node, value }) =>
      value.shares.map(share => ({ node, ...share })),
    )
    // Beyond the first end, a sum could lack the subscribers of that node.
    const [end] = shares.flatMap(share => share.end ?? []).sort()
    const channels = new Map<string, Channel>()
    for (const { node, found } of shares)
      for (const { name, sharded, subscribers } of found) {
        if (subscribers === 0 || (end !== undefined && name > end)) continue
        const id = `${name}\0${Number(sharded)}`
        const known = channels.get(id)
        channels.set(id, {
          name: bytesOf(Buffer.from(name, 'latin1')),
          sharded,
          subscribers: subscribers + (known?.subscribers ?? 0),
          nodes: [...(known?.nodes ?? []), node],
        })
      }
    const ids = [...channels.keys()].sort()
    return {
      channels: ids.slice(0, count).map(id => channels.get(id) as Channel),
      truncated: end !== undefined || ids.length > count,
      patterns: parts.reduce((sum, { value }) => sum + value.patterns, 0),
      missing,
    }
  },
} satisfies Partial<Handlers>
