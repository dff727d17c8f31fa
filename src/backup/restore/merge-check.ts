// Asks a cluster whether it would refuse a merge (machine/stream/merge.ts), before anything is loaded.

import { spellKey } from '../../base/readable.ts'
import { namedOf } from '../../client/entry.ts'
import type { Executor } from '../../client/executor.ts'
import type { Value } from '../../client/session/value.ts'
import { idOf } from '../../load/target.ts'
import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { finishedTo } from '../../machine/stream/groups/finished.ts'
import { frontOf, type MergeObstacle, obstacleOf } from '../../machine/stream/merge.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { compareIds, formatId, MIN_ID } from '../../machine/stream/stream-id.ts'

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
  return obstacleText(key, obstacle)
}

export function obstacleText(key: Buffer, { why, options }: MergeObstacle): string {
  if (options.length === 0) return `${why}: --rename puts the old stream beside it`
  const lifted = options.map(option => `${option} ${NO_LIMIT}`).join(' ')
  return `${why}: \`XCFGSET ${spellKey(key)} ${lifted}\` lifts it`
}

/** A merge moves no group. @returns a warning if one had not finished `old`, and has read on since */
export async function passedGroups(
  target: Executor,
  key: Buffer,
  old: Stream,
): Promise<string | undefined> {
  for (const each of (await target.execute(['XINFO', 'GROUPS', key], { key })) as Value[]) {
    const info = namedOf(each)
    const name = Buffer.from(info.get('name') as Buffer)
    const group = old.groups.get(name.latin1Slice())
    const from = group === undefined ? MIN_ID : finishedTo(group)
    if (old.countAfter(from) > 0 && compareIds(from, idOf(info.get('last-delivered-id'))) < 0) {
      const seek = `slotcast ctl seek ${spellKey(key)} ${spellKey(name)} ${formatId(from)}`
      return `a group is past entries that it had not finished. Before a worker starts and deletes them, \`${seek}\` delivers them, and all later ones again`
    }
  }
  return undefined
}
