// The options of an append, and the arguments of XADD for those that concern delivery.

import { checkWhole } from '../arguments.ts'
import { UsageError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import type { Word } from '../session/call.ts'

export type AppendOptions = CallOptions & {
  /** Default: `*`, the node makes the ID. */
  readonly id?: string
  /** Keeps about this many of the newest entries. */
  readonly maxLength?: number
  /**
   * An idempotent ID of the entry. An entry with the same ID of this producer is not appended again, also after the
   * producer was restarted. Only with the option `producer`.
   */
  readonly dedupe?: string
  /** The entry is deleted this long after its arrival, or moved to the stream's `deadLetter`. */
  readonly ttlMs?: number
  /** The entry arrives after this time. Only one of `delayMs`, `at` and `every`; not with `id` or `maxLength`. */
  readonly delayMs?: number
  /** The entry arrives at this time: a Date, or Unix ms. */
  readonly at?: Date | number
  /**
   * The entry arrives again and again. `rule` is an interval in ms (at least 100), or five cron fields with an optional
   * time zone (default UTC): `0 9 * * 1-5 Europe/Berlin`. It replaces the stream's rule with the same `name`.
   */
  readonly every?: { readonly name: string; readonly rule: string | number }
}

/** A pending entry that an append acknowledges. */
export type Ack = { readonly key: Word; readonly group: Word; readonly id: string }

/** The words of an XADD without options between its key and its fields. */
export const PLAIN_HEAD: readonly Word[] = ['*']

type Loose<T> = { readonly [K in keyof T]?: T[K] | undefined }

/** Adds the arguments for `ttlMs`, `delayMs`, `at`, `every` and `acks`. @throws UsageError */
export function addDeliveryWords(
  args: Word[],
  options: Loose<AppendOptions & { readonly acks: readonly Ack[] }>,
): void {
  const { ttlMs, acks } = options
  checkWhole('ttlMs', ttlMs, 1)
  if (ttlMs !== undefined) args.push('TTL', ttlMs)
  if ((options.delayMs ?? options.at ?? options.every) !== undefined) addArrival(args, options)
  if (acks !== undefined) for (const { key, group, id } of acks) args.push('ACK', key, group, id)
}

function addArrival(
  args: Word[],
  { delayMs, at, every, id = '*', maxLength }: Loose<AppendOptions>,
): void {
  if ([delayMs, at, every].filter(option => option !== undefined).length > 1)
    throw new UsageError('only one of delayMs, at and every can be given')
  if (id !== '*' || maxLength !== undefined)
    throw new UsageError('a delayed entry cannot have id or maxLength')
  if (every !== undefined) args.push('EVERY', every.name, every.rule)
  else if (delayMs !== undefined) {
    checkWhole('delayMs', delayMs)
    args.push('DELAY', delayMs)
  } else {
    if (Number.isNaN(Number(at))) throw new UsageError(`at must be a valid Date, not ${at}`)
    checkWhole('at', Number(at))
    args.push('AT', Number(at))
  }
}
