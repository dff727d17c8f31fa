// Checks a backup: every byte against its hash, and on request every entry by a replay.

import { createHash } from 'node:crypto'
import { limits } from '../../base/limits.ts'
import { META_SHARD } from '../../base/types.ts'
import type { StateMachine } from '../../replica/ports.ts'
import { MetaMachine } from '../../topology/meta-machine.ts'
import { asDamage, type Catalog, Damage } from '../store/catalog.ts'
import { partName } from '../store/format.ts'
import { type Span, type Survey, survey } from '../store/survey.ts'
import { discard, type History, historiesOf, newMachine, replay, restoreBase } from './history.ts'

export async function verify(
  catalog: Catalog,
  withReplay: boolean,
  onProgress: (step: string, done: number) => void,
): Promise<Survey> {
  const options = { isDeep: true, onProgress: (done: number) => onProgress('reading', done) }
  const found = await survey(catalog, options)
  const { first } = await catalog.extent()
  for (const span of withReplay ? found.spans : []) {
    const show = (done: number): void => onProgress('replaying', done)
    const known = await replaySpan(catalog, span, show).catch(asDamage)
    if (known === undefined) continue
    // Retention may have removed the object meanwhile.
    if ((await catalog.extent()).first !== first) return verify(catalog, withReplay, onProgress)
    const { spans, isCurrent } = await survey(catalog, { known })
    return { ...found, spans, isCurrent, damage: [known, ...found.damage] }
  }
  return found
}

/** @throws Damage */
async function replaySpan(
  catalog: Catalog,
  { first, last }: Span,
  onProgress: (done: number) => void,
): Promise<undefined> {
  const histories = await historiesOf(
    catalog,
    await catalog.point(first),
    await catalog.point(last),
  )
  for (const [i, history] of histories.entries()) {
    await replayShard(catalog, history)
    onProgress((i + 1) / histories.length)
  }
}

/** Equal states have equal bytes, so each later base proves the log before it, and its replay. */
async function replayShard(catalog: Catalog, history: History): Promise<void> {
  const { shard, laterBases } = history
  const machine = shard === META_SHARD ? new MetaMachine() : newMachine()
  let next = 0
  const compare = async (): Promise<void> => {
    const base = laterBases[next++]
    if (base === undefined) return
    const replayed = hashOf(machine)
    // The base may be in the format of an earlier build.
    await restoreBase(catalog, shard, base, machine)
    if (hashOf(machine) !== replayed)
      throw new Damage(
        catalog,
        partName(shard, base, 0),
        'begins a base that the log does not give',
      )
  }
  const after = (index: number) => (index === laterBases[next]?.index ? compare() : undefined)
  await replay(catalog, history, machine, { stop: null, after }).finally(() => discard(machine))
}

function hashOf(machine: Pick<StateMachine<unknown>, 'snapshot'>): string {
  const hash = createHash('sha256')
  const cut = machine.snapshot()
  for (let chunk = cut.next(limits.snapshotChunkBytes); chunk !== null;) {
    hash.update(chunk)
    chunk = cut.next(limits.snapshotChunkBytes)
  }
  cut.close()
  return hash.digest('hex')
}
