// Reads streams as they grow. Each reader gets all entries. It remembers its position, so no entry is missed or
// repeated when a leader fails.

import { setMaxListeners } from 'node:events'
import { checkList } from './arguments.ts'
import { type Entry, streamsOf } from './entry.ts'
import type { Executor } from './executor.ts'
import { slotOfKey } from './key-slot.ts'
import { OptionNames } from './option-names.ts'
import { persist } from './persist.ts'
import { contextOf, type Propagator } from './propagator.ts'
import { Fifo } from './session/fifo.ts'

const BLOCK_MS = 5_000
const COUNT = 256
const DEADLINE_MS = 15_000

/** The options of {@link Client.tail}. */
export type TailOptions = {
  /** The names of the streams to read. */
  readonly streams: readonly string[]
  /** The entry ID after which to start. `0` means all entries. The default is `$`, which means only new ones. */
  readonly from?: string
  /** Aborting this signal ends the iteration. */
  readonly signal?: AbortSignal
}

/** An entry that {@link Client.tail} has read. */
export type TailEntry = {
  /** The name of the stream that the entry comes from. */
  readonly stream: string
  /** The entry, with its entry ID and its fields. */
  readonly entry: Entry
  /** The trace context that the client's propagator has found in the entry. It is undefined without a propagator. */
  readonly context: unknown
}

/** A reader of streams, which {@link Client.tail} returns. Iterate over it with `for await` to get its entries. */
export type Tail = AsyncGenerator<TailEntry, void, void> & {
  /**
   * A promise that resolves once the reader has its position in every stream, even if the loop has not begun. The loop
   * gets every entry that is appended after that.
   */
  readonly ready: Promise<void>
}

const NAMES = new OptionNames<TailOptions>('tail', { streams: true, from: true, signal: true })

type Found = { readonly stream: string; readonly entry: Entry }
/** The entry ID after which each stream of one slot is read next. */
type Places = Map<string, string>

/** One command reads all streams of a slot. Slots are read in parallel. */
export function tail(
  executor: Executor,
  propagator: Propagator | null,
  options: TailOptions,
): Tail {
  NAMES.warn(options)
  const { streams, from = '$' } = options
  checkList(streams)
  const stop = new AbortController()
  const signal = options.signal ? AbortSignal.any([stop.signal, options.signal]) : stop.signal
  setMaxListeners(0, signal)
  const slots = [...Map.groupBy(streams, slotOfKey).values()].map(keys =>
    placesOf(executor, keys, from, signal),
  )
  const ready = Promise.all(slots).then(() => {})
  // The application need not wait for the promise, since the loop throws its error too.
  ready.catch(() => {})
  const queue = new Fifo<Found>()
  let fault: unknown = null
  // The loop and the readers of all slots may wait at the same time.
  let change = Promise.withResolvers<void>()

  function changed(): void {
    change.resolve()
    change = Promise.withResolvers()
  }

  async function read(places: Places): Promise<void> {
    while (!signal.aborted) {
      if (queue.length >= COUNT) await change.promise
      else {
        for (const found of await next(executor, places, signal)) queue.push(found)
        changed()
      }
    }
  }

  async function* entries(): AsyncGenerator<TailEntry, void, void> {
    for (const places of slots)
      places.then(read).catch((error: unknown) => {
        if (!signal.aborted) fault ??= error
        changed()
      })
    signal.addEventListener('abort', changed, { once: true })
    try {
      for (;;) {
        const found = queue.shift()
        if (found !== undefined) {
          if (queue.length === COUNT - 1) changed()
          yield { ...found, context: contextOf(propagator, found.entry) }
        } else if (fault !== null) throw fault
        else if (signal.aborted) return
        else await change.promise
      }
    } finally {
      stop.abort()
    }
  }

  return Object.assign(entries(), { ready })
}

/** `$` is resolved once, so that no entry is missed between two reads. */
async function placesOf(
  executor: Executor,
  keys: readonly string[],
  from: string,
  signal: AbortSignal,
): Promise<Places> {
  const placeOf = async (key: string): Promise<[string, string]> => {
    if (from !== '$') return [key, from]
    const newest = await persist(executor, ['XREVRANGE', key, '+', '-', 'COUNT', 1], { signal })
    return [key, (newest as string[][])[0]?.[0] ?? '0']
  }
  return new Map(await Promise.all(keys.map(placeOf)))
}

async function next(executor: Executor, places: Places, signal: AbortSignal): Promise<Found[]> {
  const streams = [...places.keys(), ...places.values()]
  const args = ['XREAD', 'COUNT', COUNT, 'BLOCK', BLOCK_MS, 'STREAMS', ...streams]
  const reply = await persist(executor, args, { as: 'bytes', deadlineMs: DEADLINE_MS, signal })
  const found: Found[] = []
  for (const { key, entries } of streamsOf(reply)) {
    const stream = key.toString()
    for (const entry of entries) found.push({ stream, entry })
    places.set(stream, entries.at(-1)?.id ?? (places.get(stream) as string))
  }
  return found
}
