// Makes a source refuse writes, by demanding more replicas than it has, and undoes that.
//
// CLIENT PAUSE alone would not do: it holds writes, and acknowledges them when it ends. The old settings are on disk
// before they are changed, so another process can restore them after a crash.

import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { OperationalError, Refused } from '../../base/errors.ts'
import { escapeHidden } from '../../base/readable.ts'
import { lockDirectory } from '../../system/directory-lock.ts'
import { itemsOf, ReplyError } from '../source/reply-parser.ts'
import type { RespClient } from '../source/resp-client.ts'
import type { Primary, Source } from '../source/source.ts'
import { WorkFile } from '../work-file.ts'
import { proveClosed, REPLICAS } from './closing.ts'
import { closeAfterPops } from './pops.ts'

const FILE = 'cutover.json'
/** With 0, Redis ignores the number of replicas. */
const LAG = 'min-replicas-max-lag'
const PAUSED: Settings = { replicas: '1000', lag: '10' }

type Settings = { readonly replicas: string; readonly lag: string }

type Journal = {
  readonly loadId: number
  /** The old settings, by the address of a server. */
  readonly servers: Readonly<Record<string, Settings>>
  /** The `run_id` of each server when it was closed. A later process may have taken writes. */
  readonly runs?: Readonly<Record<string, string>>
  /** The load may have ended, so the source must not take writes again. */
  readonly isDecided: boolean
  /** The clients of the source are disconnected too. */
  readonly isFinished?: boolean
}

export const REOPENED = 'the source has its settings back, and takes writes again'

export class Pause {
  readonly warnings: string[] = []
  readonly #source: Source
  readonly #loadId: number
  readonly #file: WorkFile<Journal>
  #journal: Journal | null
  /** The commands that change settings. They are awaited before those that restore them. */
  #setting: Promise<unknown> = Promise.resolve()

  /** Whether a cut-over has changed settings that were not restored. */
  static isNoted(workDir: string): boolean {
    return existsSync(join(workDir, FILE))
  }

  constructor(workDir: string, loadId: number, source: Source) {
    this.#source = source
    this.#loadId = loadId
    this.#file = new WorkFile(join(workDir, FILE))
    this.#journal = this.#file.read()
  }

  get isDecided(): boolean {
    return this.#journal?.loadId === this.#loadId && this.#journal.isDecided
  }

  get isFinished(): boolean {
    return this.#journal?.isFinished === true
  }

  /** The commands that let the source take writes again, for its operator. */
  get undoing(): string[] {
    return undoingOf(this.#journal)
  }

  /** Replicas are paused too, and first, so that a failover opens no way for writes. @throws Refused */
  begin(primaries: readonly Primary[]): Promise<void> {
    const begun = this.#begin(
      primaries.flatMap(({ replicas }) => replicas),
      primaries.map(({ address }) => address),
    )
    this.#setting = begun.catch(() => {})
    return begun
  }

  async #begin(replicas: readonly string[], primaries: readonly string[]): Promise<void> {
    const found = await this.#each([...replicas, ...primaries], async client => {
      return [client.address, await settingsOf(client), await runOf(client)] as const
    })
    // A server that an earlier run has paused shows that run's settings.
    const servers = { ...Object.fromEntries(found), ...this.#journal?.servers }
    const runs = Object.fromEntries(found.map(([address, , run]) => [address, run]))
    this.#write({ loadId: this.#loadId, servers, runs, isDecided: false })
    await this.#each(replicas, client => configure(client, PAUSED))
    await this.#each(primaries, client => this.#pausePrimary(client))
  }

  async #pausePrimary(client: RespClient): Promise<void> {
    const marker = await this.#source.connect(client.address)
    try {
      await closeAfterPops(client, marker, commandsFor(PAUSED))
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      this.warnings.push(
        `${client.address} could not wait for pops to finish (${escapeHidden(error.message)}), so a worker may have dropped a job that it had just taken`,
      )
    } finally {
      marker.close()
    }
    await configure(client, PAUSED)
  }

  /** Whether all these servers have refused writes since they were closed. A restart makes a server forget it. */
  async holds(primaries: readonly Primary[]): Promise<boolean> {
    const holds = async (client: RespClient): Promise<boolean> => {
      const [settings, run] = await Promise.all([settingsOf(client), runOf(client)])
      return isPaused(settings) && run === this.#journal?.runs?.[client.address]
    }
    const addresses = primaries.map(({ address }) => address)
    return (await this.#each(addresses, holds)).every(Boolean)
  }

  /** Tries writes on all these servers. @throws Refused unless they refuse them */
  async prove(primaries: readonly Primary[]): Promise<void> {
    await Promise.all(
      primaries.map(primary => this.#at(primary.address, client => proveClosed(client, primary))),
    )
  }

  /** Whether the cut-over is decided, and has changed the source's settings. */
  get hasClosed(): boolean {
    return this.isDecided && this.undoing.length > 0
  }

  /** Closes the servers that have forgotten the pause, or have joined since. Call it only if `hasClosed`. */
  async closeAgain(primaries: readonly Primary[]): Promise<void> {
    const close = async (client: RespClient): Promise<void> => {
      const { address } = client
      const [settings, run] = await Promise.all([settingsOf(client), runOf(client)])
      const journal = this.#journal as Journal
      if (isPaused(settings) && run === journal.runs?.[address]) return
      const servers = { [address]: settings, ...journal.servers }
      this.#write({ ...journal, servers, runs: { ...journal.runs, [address]: run } })
      await configure(client, PAUSED)
    }
    await this.#each(
      primaries.flatMap(({ address, replicas }) => [address, ...replicas]),
      close,
    )
  }

  /** Call it before the load is ended. */
  decide(): void {
    const { servers = {}, runs = {} } = this.#journal ?? {}
    this.#write({ loadId: this.#loadId, servers, runs, isDecided: true })
  }

  finish(): void {
    if (this.#journal !== null) this.#write({ ...this.#journal, isFinished: true })
  }

  /**
   * Lets the source take writes again.
   *
   * @returns whether there was anything to undo
   * @throws OperationalError with the commands that are left to do
   */
  async undo(): Promise<boolean> {
    await this.#setting
    if (this.#journal === null) return false
    const servers = Object.entries(this.#journal.servers)
    const results = await Promise.allSettled(
      servers.map(([address, old]) => this.#at(address, client => restore(client, old))),
    )
    const left = servers.filter((_, i) => results[i]?.status === 'rejected')
    const failure = results.find(result => result.status === 'rejected')
    if (failure === undefined) {
      this.#file.remove()
      this.#journal = null
      return servers.length > 0
    }
    this.#write({ ...this.#journal, servers: Object.fromEntries(left), isDecided: false })
    const text = `the source may still refuse writes (${(failure.reason as Error).message}). Run there:`
    throw new OperationalError('PEER', [text, ...this.undoing].join('\n  '))
  }

  #write(journal: Journal): void {
    this.#file.write(journal)
    this.#journal = journal
  }

  /** Waits for all servers, also if one fails. */
  async #each<T>(
    addresses: readonly string[],
    ask: (client: RespClient) => Promise<T>,
  ): Promise<T[]> {
    const calls = addresses.map(address => this.#at(address, ask))
    await Promise.allSettled(calls)
    return Promise.all(calls)
  }

  async #at<T>(address: string, ask: (client: RespClient) => Promise<T>): Promise<T> {
    const client = await this.#source.connect(address)
    try {
      return await ask(client)
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      throw new Refused(
        `${address} refuses CONFIG (${escapeHidden(error.message)}): stop all writers, and pass --writers-stopped`,
      )
    } finally {
      client.close()
    }
  }
}

/** The lock of the one `verify` or `cutover` that may run. Null: another process has it. */
export function lockComparing(workDir: string): ReturnType<typeof lockDirectory> {
  mkdirSync(join(workDir, 'comparing'), { recursive: true })
  return lockDirectory(join(workDir, 'comparing'), 'exclusive')
}

/** What to tell the user of a pause that no cut-over has finished or undone. Null: there is none. */
export function unfinishedPause(
  workDir: string,
): { readonly isAbandoned: boolean; readonly text: string } | null {
  const read = (): string[] => {
    const journal = new WorkFile<Journal>(join(workDir, FILE)).read()
    return journal?.isFinished ? [] : undoingOf(journal)
  }
  if (!Pause.isNoted(workDir) || read().length === 0) return null
  const lock = lockComparing(workDir)
  if (lock === null)
    return { isAbandoned: false, text: 'a cut-over has begun, and the source refuses writes' }
  lock.release()
  // The cut-over may have ended between the first look and the lock.
  const undoing = read()
  const text =
    'a cut-over was interrupted, and the source may refuse writes: run `migrate cutover` again, or `migrate abort`, or there:'
  return undoing.length === 0 ? null : { isAbandoned: true, text: [text, ...undoing].join('\n  ') }
}

function undoingOf(journal: Journal | null): string[] {
  return Object.entries(journal?.servers ?? {}).flatMap(([address, { replicas, lag }]) => [
    `${address}: CONFIG SET ${REPLICAS} ${replicas}`,
    ...(lag === PAUSED.lag ? [] : [`${address}: CONFIG SET ${LAG} ${lag}`]),
  ])
}

function isPaused({ replicas, lag }: Settings): boolean {
  return replicas === PAUSED.replicas && lag !== '0'
}

async function runOf(client: RespClient): Promise<string> {
  return (await client.info('server')).get('run_id') ?? ''
}

async function settingsOf(client: RespClient): Promise<Settings> {
  const [replicas, lag] = await Promise.all(
    [REPLICAS, LAG].map(async name => itemsOf(await client.call('CONFIG', 'GET', name))[1]),
  )
  if (replicas === undefined || lag === undefined) throw new ReplyError(`it hides ${REPLICAS}`)
  return { replicas: `${replicas}`, lag: `${lag}` }
}

/** Redis 6.2 takes one setting at a time. */
function commandsFor({ replicas, lag }: Settings): string[][] {
  return [
    ['CONFIG', 'SET', LAG, lag],
    ['CONFIG', 'SET', REPLICAS, replicas],
  ]
}

async function configure(client: RespClient, settings: Settings): Promise<void> {
  await Promise.all(commandsFor(settings).map(args => client.send(args)))
}

/** A server that has refused the change is not asked again. */
async function restore(client: RespClient, old: Settings): Promise<void> {
  const { replicas, lag } = await settingsOf(client)
  if (replicas !== old.replicas || lag !== old.lag) await configure(client, old)
}
