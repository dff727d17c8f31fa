// Asks a cluster whether it would refuse a merge (machine/stream/merge.ts), before anything is loaded.

import { namedOf } from '../../client/entry.ts'
import type { Executor } from '../../client/executor.ts'
import type { Value } from '../../client/session/value.ts'
import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { frontOf, obstacleOf } from '../../machine/stream/merge.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { half, type StreamId } from '../../machine/stream/stream-id.ts'

function idOf(value: Value | undefined): StreamId {
  const [ms = '', seq = ''] = String(value).split('-')
  return { ms: half(BigInt(ms)), seq: half(BigInt(seq)) }
}

/** @returns how many entries of `old` would go in front of the stream at `key`; or why none can, and what lifts that */
export async function foreseeMerge(
  target: Executor,
  key: Buffer,
  old: Stream,
): Promise<number | string> {
  const info = namedOf(await target.execute(['XINFO', 'STREAM', key], { key }))
  const settings = namedOf(await target.execute(['XINFO', 'SETTINGS', key], { key }))
  const trim = {
    maxLength: Number(settings.get('maxlen')),
    maxAge: Number(settings.get('maxage')),
    maxBytes: Number(settings.get('maxbytes')),
  }
  // No command shows the bytes that MAXBYTES counts. The memory is somewhat more, so this errs towards a refusal.
  const usage = ['MEMORY', 'USAGE', key, 'SAMPLES', 0]
  const live = {
    length: Number(info.get('length')),
    bytes: trim.maxBytes === NO_LIMIT ? 0 : Number(await target.execute(usage, { key })),
    lastId: idOf(info.get('last-generated-id')),
    firstId: () => idOf(info.get('recorded-first-entry-id')),
  }
  const obstacle = obstacleOf(live, trim, old, Date.now())
  if (obstacle === null) return frontOf(live, old)?.length ?? 0
  if (obstacle.options.length === 0) return obstacle.why
  const lifted = obstacle.options.map(option => `${option} ${NO_LIMIT}`).join(' ')
  return `${obstacle.why}: \`XCFGSET ${key} ${lifted}\` lifts it`
}
