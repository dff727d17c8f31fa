// The state machine of a released build, loaded from git into this process.
//
// The types say what the tests use of it. They describe those builds, so they do not follow today's source.

import { join } from 'node:path'
import type { Level } from '../../src/base/level.ts'
import type { Watched } from '../../src/base/transaction.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import type { Word } from '../unit/machine/run.ts'

export type OldArgv = {
  readonly buffer: Buffer
  readonly start: number
  readonly end: number
  /** Absent: the build has one database. */
  readonly database?: number
}

export type OldSpec = {
  readonly name: string
  readonly subcommands?: ReadonlyMap<string, OldSpec>
  readonly apply?: unknown
  parse?(argv: OldArgv): unknown
  level?(argv: OldArgv): Level
  prepared?(args: unknown, argv: OldArgv, calendar: unknown, clock: object): OldArgv | Reply | null
}

/** A command that waits has no kind. */
export type OldOutcome = Reply | { readonly kind?: undefined }

export type OldMachine = {
  /** 0.2 calls it `ring`. */
  readonly alarms?: Partial<
    Record<'fireDue' | 'ring', (now: number, term: number) => readonly OldArgv[]>
  >
  apply(payload: Buffer, index: number, outcomes: OldOutcome[] | null, term: number): void
  watch(key: string, now: number, database: number): Watched
  /** The first release calls it `chore`. */
  leaderTask?(now: number): OldArgv | null
  chore?(now: number): OldArgv | null
  digest(): number
  snapshot(): { next(bytes: number): Uint8Array | null; close(): void }
}

export type ReleasedBuild = {
  readonly table: {
    readonly specs: ReadonlyMap<string, OldSpec>
    find(argv: OldArgv): OldSpec | Reply
  }
  readonly calendar: unknown
  argvOf(words: readonly Word[]): OldArgv
  newMachine(): OldMachine
}

/** @param level the highest cluster version of the build in `directory` */
export async function loadBuild(directory: string, level: Level): Promise<ReleasedBuild> {
  const load = (file: string) => import(join(directory, 'src', file))
  const { Argv } = await load('base/argv.ts')
  const { Machine } = await load('machine/machine.ts')
  const { machineTable } = await load('machine/commands/table.ts')
  const { calendar = null } = level < 3 ? {} : await load('system/calendar.ts')
  const scriptPorts =
    level < 5
      ? null
      : (await load('broker/scripts/replay-ports.ts')).replayPorts(
          (await load('system/lua.ts')).luaPort,
        )
  return {
    table: machineTable,
    calendar,
    argvOf: words => Argv.of(...words.map(word => (typeof word === 'number' ? `${word}` : word))),
    newMachine: () => Object.assign(new Machine(), { calendar, scriptPorts }),
  }
}

/** The names of all commands that change the state of `build`. Those for scripts have no `apply`. */
export function writesOf({ table }: ReleasedBuild): string[] {
  return [...table.specs.values()]
    .flatMap(spec => [...(spec.subcommands?.values() ?? [spec])])
    .filter(({ name, apply }) => apply !== undefined || name.startsWith('slotcast.'))
    .map(({ name }) => name)
    .sort()
}
