// What the keys of an export have that Redis' format cannot hold.

import { getOrMake } from '../../base/get-or-make.ts'
import { spellName } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import {
  earliestExpiry,
  FIELD_EXPIRY_VERSION,
  WHOLE_STREAM_VERSION,
} from '../encoding/rdb/value-writer.ts'
import type { AnyValue } from '../keys/value-types.ts'
import { STAND_IN } from '../stream/groups/stand-in.ts'
import { DURATION_DEFAULT, MAXSIZE_DEFAULT } from '../stream/idempotence.ts'
import type { Stream } from '../stream/stream.ts'
import { backlogNameOf } from '../stream/tenants/names.ts'

const KEYS_NAMED = 10
const KEY_CHARACTERS_MAX = 100

const TEXTS = {
  fieldExpiry: `hash fields that expire would stay for ever (RDB version ${FIELD_EXPIRY_VERSION} and later keep their times)`,
  groupSettings: `groups would lose their settings; held and waiting entries become pending for the consumer ${STAND_IN}`,
  streamSettings: 'streams would lose their settings, and redrives would stop',
  entryExpiry: 'entries with a TTL would stay for ever',
  delay: 'delayed and recurring entries would stay in these keys and never arrive',
  backlog: 'jobs in the backlogs of tenants would stay in these keys and never reach their queues',
  released: `released entries become pending for the consumer ${STAND_IN} (RDB version ${WHOLE_STREAM_VERSION} keeps them)`,
  idempotence: `streams would forget their IDMP records and settings (RDB version ${WHOLE_STREAM_VERSION} keeps them)`,
  disputed:
    'a field or value of 16,378 or 2,097,146 bytes in a stream would crash Redis 8.8, Valkey 9.1 and later ones (RDB versions 14 and 80 suit them)',
} as const

type LossKind = keyof typeof TEXTS

export type Loss = {
  readonly kind: LossKind
  readonly text: string
  /** Number of keys, and the first of them as text for people. */
  count: number
  readonly keys: string[]
}

function lossesOfStream(stream: Stream, isDisputed: boolean, version: number, now: Ms): LossKind[] {
  const { delivery, groups, idempotence } = stream
  const kinds: LossKind[] = []
  if (groups.managed.length > 0) kinds.push('groupSettings')
  if (delivery !== null) {
    const { hasLimit, retention, redrives, ends } = delivery
    if (hasLimit || retention.deadLetter !== '' || redrives.size > 0) kinds.push('streamSettings')
    const first = ends.first()
    if (first !== null) kinds.push(first.kind === 'arrives' ? 'delay' : 'entryExpiry')
  }
  if (version === WHOLE_STREAM_VERSION) return kinds
  if (version < WHOLE_STREAM_VERSION && isDisputed) kinds.push('disputed')
  if ([...groups.values()].some(group => group.management === null && group.releasedCount > 0))
    kinds.push('released')
  if (idempotence === null) return kinds
  const hasSettings =
    idempotence.duration !== DURATION_DEFAULT || idempotence.maxSize !== MAXSIZE_DEFAULT
  if (hasSettings || idempotence.tracked(now).iids > 0) kinds.push('idempotence')
  return kinds
}

export class Losses {
  readonly #byKind = new Map<LossKind, Loss>()

  get all(): readonly Loss[] {
    return [...this.#byKind.values()]
  }

  /** Notes what a key that is no stream loses when it is written in that RDB version. */
  note(key: Buffer, value: AnyValue, version: number, now: Ms): void {
    if (version < FIELD_EXPIRY_VERSION && Number.isFinite(earliestExpiry(value, now)))
      this.#add('fieldExpiry', key)
  }

  /** `note` for a stream, which may lack its entries. @param isDisputed see `hasDisputedWord` */
  noteStream(key: Buffer, stream: Stream, isDisputed: boolean, version: number, now: Ms): void {
    for (const kind of lossesOfStream(stream, isDisputed, version, now)) this.#add(kind, key)
    if (backlogNameOf(key.latin1Slice()) !== null) this.#add('backlog', key)
  }

  #add(kind: LossKind, key: Buffer): void {
    const loss = getOrMake(this.#byKind, kind, () => ({
      kind,
      text: TEXTS[kind],
      count: 0,
      keys: [],
    }))
    loss.count += 1
    if (loss.keys.length < KEYS_NAMED) loss.keys.push(spellName(key, KEY_CHARACTERS_MAX))
  }
}
