// `slotcast backup now` and `run`.

import type { Command } from 'commander'
import { Agent } from '../../backup/agent/agent.ts'
import type { Catalog } from '../../backup/store/catalog.ts'
import { prune } from '../../backup/store/retention.ts'
import { isoTime } from '../../base/clock.ts'
import { type Counter, Metrics } from '../../base/metrics.ts'
import { spellBytes } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import { ambiguityOf, plainCronOf } from '../../machine/stream/delivery/cron-spelling.ts'
import { asStoreError, type ObjectStore } from '../../objects/object-store.ts'
import { calendar } from '../../system/calendar.ts'
import { systemRandom } from '../../system/ports.ts'
import { refuse, show, toJson } from '../ctl/output/output.ts'
import { durationOf } from '../duration-flag.ts'
import { serveMetrics } from '../metrics-server.ts'
import { onSignals, run } from '../run.ts'
import { AgentLoop } from './agent-loop.ts'
import { nodePorts } from './node-calls.ts'
import { openStore, type StoreFlags, storeWords } from './store-flags.ts'

type AgentFlags = StoreFlags & { readonly json?: boolean; readonly sparse?: boolean }
type NowFlags = AgentFlags & { readonly keep?: string; readonly full?: boolean }
type RunFlags = AgentFlags & {
  readonly every: string
  readonly cron?: string
  readonly keep: string
  readonly verifyEvery: string
  readonly metrics?: string
}

/** With these, a restore replays at most a day, and not much more log than it reads state. */
const BASE_AFTER_BYTES = 256 * 1024 * 1024
const BASE_AFTER_MS: Ms = 24 * 60 * 60_000
const EVERY_MS_MIN: Ms = 100
const KEEP_MS_MIN: Ms = 1_000

export function nowCommand(backup: Command, written: string, flags: NowFlags): Promise<void> {
  return run(flags, async ({ say }) => {
    const keepMs = flags.keep === undefined ? null : durationOf('--keep', flags.keep, KEEP_MS_MIN)
    const { agent, uploaded } = await agentOf(backup, written, flags, keepMs, say, new Metrics())
    let time = await agent.round(true)
    if (await agent.renewBases(flags.full === true)) time = await agent.round(true)
    const catalog = agent.catalog as Catalog
    if (keepMs !== null)
      await prune(catalog, keepMs).catch((error: unknown) =>
        refuse(
          `the backup can restore ${isoTime(time)}, but old objects could not be removed: ${asStoreError(error).message}`,
        ),
      )
    const { cluster, location } = catalog
    const json = { ok: true, cluster, time: isoTime(time), uploaded_bytes: uploaded.value }
    const stored = `${spellBytes(uploaded.value)} stored in ${location}`
    show(flags, json, () => `The backup can restore ${isoTime(time)} (${stored})`)
  })
}

export function runCommand(backup: Command, written: string, flags: RunFlags): Promise<void> {
  return run(flags, async () => {
    const say = (text: string): void => {
      const time = isoTime(Date.now())
      process.stdout.write(`${flags.json ? toJson({ time, text }, 0) : `${time} ${text}`}\n`)
    }
    const keepMs = durationOf('--keep', flags.keep, KEEP_MS_MIN)
    const schedule = {
      next: scheduleOf(flags),
      keepMs,
      verifyMs: durationOf('--verify-every', flags.verifyEvery, 0),
      store: storeWords(written, flags),
    }
    const metrics = new Metrics()
    const { agent } = await agentOf(backup, written, flags, keepMs, say, metrics)
    const loop = new AgentLoop(agent, schedule, metrics, say)
    const server = flags.metrics === undefined ? null : await serveMetrics(flags.metrics, metrics)
    // An object is whole or absent, so the agent may end at any moment.
    onSignals(() => {
      loop.stop()
      process.exit(0)
    })
    await loop.run().finally(() => server?.close().closeAllConnections())
  })
}

/** @returns when the round after one at `last` begins */
function scheduleOf({ every, cron }: RunFlags): (last: Ms) => Ms {
  const everyMs = durationOf('--every', every, EVERY_MS_MIN)
  if (cron === undefined) return last => last + everyMs
  const rule = plainCronOf(cron)
  if (calendar.next(rule, Date.now()) === null)
    refuse("--cron needs five fields and perhaps a zone, as in '0 3 * * * Europe/Berlin'")
  const ambiguity = ambiguityOf(rule)
  if (ambiguity !== null) refuse(`--cron ${ambiguity}`)
  return last => calendar.next(rule, last) ?? Number.POSITIVE_INFINITY
}

async function agentOf(
  backup: Command,
  written: string,
  flags: AgentFlags,
  keepMs: Ms | null,
  say: (text: string) => void,
  metrics: Metrics,
): Promise<{ agent: Agent; uploaded: Counter }> {
  const uploaded = metrics.counter('backup_uploaded_bytes_total', 'Bytes written to the store.')
  const store = counting(await openStore(written, flags, { say }), uploaded)
  const agent = new Agent(
    { ...nodePorts(backup), store, random: systemRandom, say },
    {
      isSparse: flags.sparse === true,
      isAlone: flags.singleAgent === true,
      baseAfterBytes: BASE_AFTER_BYTES,
      // Retention can remove only the log before a base.
      baseAfterMs: Math.min(BASE_AFTER_MS, keepMs ?? BASE_AFTER_MS),
    },
  )
  return { agent, uploaded }
}

function counting(store: ObjectStore, uploaded: Counter): ObjectStore {
  return {
    location: store.location,
    read: (name, range) => store.read(name, range),
    list: (folder, after) => store.list(folder, after),
    remove: name => store.remove(name),
    async create(name, bytes) {
      const outcome = await store.create(name, bytes)
      if (outcome === 'created') uploaded.add(bytes.length)
      return outcome
    },
  }
}
