// The extents of the snapshots with which a recovered cluster begins. Those of later entries come from the log again.

import { OperationalError } from '../base/errors.ts'
import { ALL_EXTENTS } from '../base/extent.ts'
import { EXTENTS_LEVEL } from '../base/level.ts'
import { META_SHARD, type ShardId } from '../base/types.ts'
import type { Machine } from '../machine/machine.ts'
import { type ExtentFacts, nameOf } from '../machine/stream/extents/extent.ts'
import { storedStreams } from '../machine/stream/extents/named.ts'
import { emptyMachine } from '../replay/replay.ts'
import type { Storage } from '../storage/storage.ts'
import { bestFileOf, checkExtents, type LostExtent, lostText, machineOf } from './extent-copies.ts'
import type { StoppedDirectory } from './stopped-directory.ts'
import type { RecoverySurvey, ShardFinding } from './survey.ts'

/** More names would not fit into a command line, or into the notice that the new cluster keeps. */
export const NAMED_MAX = 20

export class BaseExtents {
  /** Those without a sound copy. */
  readonly lost: LostExtent[] = []
  readonly #storages: readonly Storage[]
  readonly #named = new Map<ShardId, readonly ExtentFacts[]>()

  private constructor(directories: readonly StoppedDirectory[]) {
    this.#storages = directories.map(({ storage }) => storage)
  }

  /** Reads each extent, and holds one snapshot in memory at a time. @throws OperationalError CORRUPT */
  static async of(
    { meta, shards }: RecoverySurvey,
    directories: readonly StoppedDirectory[],
  ): Promise<BaseExtents> {
    const all = new BaseExtents(directories)
    // The best copy of the map may be older than the shards.
    const hasFiles = all.#storages.some(({ extents }) => extents.shards().length > 0)
    if (meta.map.level < EXTENTS_LEVEL && !hasFiles) return all
    for (const { shard, base } of shards) {
      if (shard === META_SHARD || !base?.snapshot) continue
      const machine = await machineOf(base.directory.storage, shard, base.snapshot)
      const { extents, lost } = checkExtents(machine, shard, facts => all.fileOf(facts))
      all.#named.set(shard, extents)
      for (const each of lost) all.lost.push(each)
    }
    return all
  }

  /** See `bestFileOf`. */
  fileOf(facts: ExtentFacts): Buffer | null {
    return bestFileOf(facts, this.#storages)
  }

  /** @throws OperationalError CONFIG unless `forgotten` names exactly the lost ones, or all */
  refuseUnless(forgotten: readonly string[]): void {
    const given = new Set(forgotten)
    const isAll = given.delete(ALL_EXTENTS)
    const names = namesOf(this.lost)
    const needless = [...given].find(name => !names.has(name))
    if (needless !== undefined) {
      const text = `--forget-extent ${needless}: it has an intact copy, or no snapshot needs it. Leave it out`
      throw new OperationalError('CONFIG', text)
    }
    const left = this.lost.filter(({ name }) => !isAll && !given.has(name))
    if (left.length === 0) return
    const lines = left.map(lost => `  shard ${lost.shard}: ${lostText(lost)}`)
    const text = [
      'no directory has an intact copy of:',
      ...lines,
      `To continue without them, add ${this.flags}`,
    ]
    throw new OperationalError('CONFIG', text.join('\n'))
  }

  /** The flags that give up all lost extents. */
  get flags(): string {
    const names = [...namesOf(this.lost)]
    return (names.length > NAMED_MAX ? [ALL_EXTENTS] : names)
      .map(name => `--forget-extent ${name}`)
      .join(' ')
  }

  /** Whether the snapshot of `shard` must be written anew, from `stateOf`. */
  isChanged(shard: ShardId): boolean {
    return this.#lostIn(shard).length > 0
  }

  /** The state with which a shard begins: its snapshot, without the entries of lost extents. */
  async stateOf({ shard, base }: ShardFinding): Promise<Machine> {
    if (!base?.snapshot) return emptyMachine()
    const machine = await machineOf(base.directory.storage, shard, base.snapshot)
    const names = namesOf(this.#lostIn(shard))
    for (const keyspace of machine.databases)
      for (const [key, stream] of [...storedStreams(keyspace)]) {
        stream.forgetExtents(names)
        keyspace.table.longStreams.note(key, stream)
      }
    return machine
  }

  /** Those that the new snapshot of `shard` names. A key that is arriving keeps a lost one, with its sound blocks. */
  keptIn(shard: ShardId): readonly ExtentFacts[] {
    const dropped = namesOf(this.#lostIn(shard))
    return (this.#named.get(shard) ?? []).filter(facts => !dropped.has(nameOf(facts)))
  }

  #lostIn(shard: ShardId): readonly LostExtent[] {
    return this.lost.filter(lost => lost.shard === shard && lost.entries.length > 0)
  }
}

export function namesOf(extents: readonly LostExtent[]): Set<string> {
  return new Set(extents.map(({ name }) => name))
}
