// Replies with named fields.

import { integer, type Reply, text } from '../machine/replies/reply.ts'

/** A map reply. Strings are sent as text, numbers as integers. */
export function record(fields: Readonly<Record<string, Reply | string | number | bigint>>): Reply {
  const items: Reply[] = []
  for (const [name, value] of Object.entries(fields)) {
    const isReply = typeof value === 'object'
    items.push(
      text(name),
      isReply ? value : typeof value === 'string' ? text(value) : integer(value),
    )
  }
  return { kind: 'map', items }
}
