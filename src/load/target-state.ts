// Whether a cluster can take a load, as far as that is known before it begins.

import { EXTENTS_LEVEL, JOIN_LEVEL, type Level } from '../base/level.ts'
import { counted } from '../base/readable.ts'
import type { Executor } from '../client/executor.ts'
import { HOW_TO_UPGRADE, inspectTarget, isTooOld, levelOf, TOO_OLD } from './target.ts'

export type TargetState = Awaited<ReturnType<typeof inspectTarget>> & {
  readonly level: Level
  readonly isTooOld: boolean
  readonly hasExtents: boolean
  readonly hasJoins: boolean
}

export async function stateOf(target: Executor): Promise<TargetState> {
  const level = await levelOf(target)
  const [hasExtents, hasJoins] = [level >= EXTENTS_LEVEL, level >= JOIN_LEVEL]
  return {
    ...(await inspectTarget(target)),
    isTooOld: await isTooOld(target),
    level,
    hasExtents,
    hasJoins,
  }
}

/** Why a target cannot take the load `name`, or null. The load itself checks this again. */
export function obstacleOf(
  { keys, load, isTooOld }: TargetState,
  name: string,
  control = 'slotcast ctl',
): { readonly text: string; readonly remedy: string } | null {
  if (isTooOld) return { text: TOO_OLD, remedy: HOW_TO_UPGRADE }
  if (load?.state === 'open') {
    const text = `the target is busy with the load ${load.name}`
    const remedy = `run its command again, or drop it with \`${control} load abort\``
    return load.name === name ? null : { text, remedy }
  }
  if (keys === 0) return null
  const isDone = load?.name === name && load.state.startsWith('end')
  const done = isDone ? ' (the same command has finished there)' : ''
  const text = `the target must be empty, and has ${counted(keys, 'key')}${done}`
  return { text, remedy: 'use a new cluster, or remove the keys with FLUSHALL' }
}
