// Commands that set, read and remove the expiries of fields.
//
// Except in HSETEX, Redis looks at the key's type before the words. So a mistake in them is answered only then.

import type { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { asIs, redis8LevelCommand as command } from '../../commands/command-info.ts'
import { found, foundBytes } from '../../encoding/member-page.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import type { Lifetime } from '../../keys/commands/lifetime.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  bulk,
  type ErrorReply,
  integer,
  NULL,
  ONE,
  type Reply,
  ZERO,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { ExpiringHash } from '../expiring-hash.ts'
import type { Hash } from '../hash.ts'
import {
  type AccessOptions,
  type Condition,
  expiryOfTime,
  FIRST_FIELD,
  type FieldWords,
  parseAccess,
  parseExpire,
  parseFieldsOnly,
} from './field-options.ts'
import { createHash, hashToChange, hashToRead, noteSet, persistPairs } from './hash-access.ts'
import { copyFields } from './hash-reads.ts'

const NO_FIELD = integer(-2)
const NO_EXPIRY = integer(-1)
const DELETED = integer(2)
const MS_PER_SECOND = 1000

/** What one command does to the expiries of a hash's fields. */
class ExpiryChange {
  readonly #state: Keyspace
  readonly #key: string
  readonly #at: ApplyContext
  #hash: Hash
  /** Removed together at the end, because each removal packs a small hash anew. By their names as text. */
  readonly #deleted = new Map<string, Buffer>()
  #event: string | null = null

  constructor(state: Keyspace, key: string, hash: Hash, at: ApplyContext) {
    this.#state = state
    this.#key = key
    this.#hash = hash
    this.#at = at
  }

  expiryOf(field: Buffer): Ms {
    return this.#hash.expiryOf(field)
  }

  hasDeleted(field: Buffer): boolean {
    return this.#deleted.size > 0 && this.#deleted.has(field.latin1Slice())
  }

  /** @param field must exist @returns ONE, or DELETED if the time is past */
  expire(field: Buffer, expiry: Ms): Reply {
    if (expiry <= this.#state.shared.expiryNow) {
      this.#deleted.set(field.latin1Slice(), field)
      return DELETED
    }
    const hash = this.#hash instanceof ExpiringHash ? this.#hash : new ExpiringHash(this.#hash)
    hash.setExpiry(field, expiry, this.#at.prng)
    if (hash !== this.#hash) this.#state.replace(this.#key, hash)
    this.#hash = hash
    this.#event = 'hexpire'
    return ONE
  }

  /** @returns false: the field had no expiry */
  persist(field: Buffer): boolean {
    const had = this.#hash instanceof ExpiringHash && this.#hash.persist(field)
    if (had) this.#event = 'hpersist'
    return had
  }

  finish(): void {
    if (this.#event !== null) noteSet(this.#state, this.#event, this.#key)
    if (this.#deleted.size === 0) return
    this.#hash.removeFields([...this.#deleted.values()])
    noteTaken(this.#state, EVENT.HASH, 'hdel', this.#key, this.#hash.size)
  }
}

/** `error`, unless the key has another type. */
function refusal(state: Keyspace, argv: Argv, error: ErrorReply): ErrorReply {
  const hash = state.typed(argv.key(1), 'hash')
  return isError(hash) ? hash : error
}

/** Answers `change` for each field that exists, and NO_FIELD for the others. */
function changeEach(
  state: Keyspace,
  argv: Argv,
  { first, end }: FieldWords,
  at: ApplyContext,
  change: (changes: ExpiryChange, field: Buffer) => Reply,
): Reply {
  const hash = hashToChange(state, argv, first, end)
  if (isError(hash)) return hash
  if (hash === null) return array(new Array<Reply>(end - first).fill(NO_FIELD))
  const fields = hash.fieldsFor(end - first, at.prng)
  const changes = new ExpiryChange(state, argv.key(1), hash, at)
  const replies: Reply[] = []
  for (let i = first; i < end; i += 1) {
    const field = argv.bytes(i)
    const exists = fields.get(field, 0, field.length) && !changes.hasDeleted(field)
    replies.push(exists ? change(changes, field) : NO_FIELD)
  }
  changes.finish()
  return array(replies)
}

/** @param old 0: none, which counts as later than any time */
function isAllowed(condition: Condition | null, old: Ms, expiry: Ms): boolean {
  if (condition === 'NX') return old === 0
  if (condition === 'XX') return old !== 0
  if (condition === 'GT') return old !== 0 && expiry > old
  return condition === null || old === 0 || expiry < old
}

function expiring(name: string, unit: Lifetime): CommandSpec {
  return command(name, {
    parse: asIs,
    apply(state, argv, at) {
      const options = parseExpire(argv, unit, name)
      if (isError(options)) return refusal(state, argv, options)
      const expiry = expiryOfTime(options.time, at.now)
      if (isError(expiry)) return refusal(state, argv, expiry)
      return changeEach(state, argv, options, at, (changes, field) =>
        isAllowed(options.condition, changes.expiryOf(field), expiry)
          ? changes.expire(field, expiry)
          : ZERO,
      )
    },
  })
}

function applyHpersist(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const checked = parseFieldsOnly(argv)
  if (isError(checked)) return refusal(state, argv, checked)
  return changeEach(state, argv, { first: FIRST_FIELD, end: argv.count }, at, (changes, field) =>
    changes.persist(field) ? ONE : NO_EXPIRY,
  )
}

/** @param unitMs the unit of the reply, to which it is rounded up */
function telling(name: string, unitMs: number, isRelative: boolean): CommandSpec {
  return command(name, {
    parse(argv) {
      const checked = parseFieldsOnly(argv)
      return { ...copyFields(argv, FIRST_FIELD), error: isError(checked) ? checked : null }
    },
    query(state, { key, bytes, bounds, error }, { now, prng, room }) {
      const hash = hashToRead(state, key)
      if (isError(hash)) return hash
      if (error !== null) return error
      const fields = hash?.fieldsFor(bounds.length / 2, prng)
      const replies: Reply[] = []
      for (let i = 0; i < bounds.length; i += 2) {
        if (!room.item(0)) return replyTooLarge
        const [from, to] = [bounds[i] as number, bounds[i + 1] as number]
        const expiry = fields?.get(bytes, from, to) ? hash?.expiryOf(bytes, from, to) : undefined
        if (expiry === undefined) replies.push(NO_FIELD)
        else if (expiry === 0) replies.push(NO_EXPIRY)
        else replies.push(integer(Math.ceil(Math.max(0, expiry - (isRelative ? now : 0)) / unitMs)))
      }
      return array(replies)
    },
  })
}

function applyHgetex(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const options = parseAccess(argv, 'hgetex')
  if (isError(options)) return refusal(state, argv, options)
  const { first, end, time, isOtherwise: persists } = options
  const expiry = time === null ? null : expiryOfTime(time, at.now)
  if (isError(expiry)) return refusal(state, argv, expiry)
  const hash = hashToChange(state, argv, first, end)
  if (isError(hash)) return hash
  if (hash === null) return array(new Array<Reply>(end - first).fill(NULL))
  // All values are read before the first change, so that a reply that is too large changes nothing.
  const fields = hash.fieldsFor(end - first, at.prng)
  const values: Reply[] = []
  for (let i = first; i < end; i += 1) {
    const exists = fields.get(argv.buffer, argv.from(i), argv.to(i))
    if (exists && !at.taking.item(found.to - found.from)) return replyTooLarge
    values.push(exists ? bulk(foundBytes()) : NULL)
  }
  const changes = new ExpiryChange(state, argv.key(1), hash, at)
  for (let i = first; i < end; i += 1) {
    const field = argv.bytes(i)
    if (changes.hasDeleted(field)) values[i - first] = NULL
    if (values[i - first] === NULL) continue
    if (expiry !== null) changes.expire(field, expiry)
    else if (persists) changes.persist(field)
  }
  changes.finish()
  return array(values)
}

/** Whether the fields are as FXX or FNX demands. */
function meetsPresence(hash: Hash | null, args: SetArgs, { prng }: ApplyContext): boolean {
  const { argv, first, end, mustExist } = args
  if (mustExist === null || hash === null) return mustExist !== true
  const fields = hash.fieldsFor((end - first) / 2, prng)
  for (let i = first; i < end; i += 2)
    if (fields.get(argv.buffer, argv.from(i), argv.to(i)) !== mustExist) return false
  return true
}

type SetArgs = AccessOptions & { readonly argv: Argv }

function parseHsetex(argv: Argv): SetArgs | ErrorReply {
  const options = parseAccess(argv, 'hsetex')
  return isError(options) ? options : { ...options, argv }
}

function applyHsetex(state: Keyspace, args: SetArgs, at: ApplyContext): Reply {
  const { argv, first, end, time, isOtherwise: keeps } = args
  const expiry = time === null ? null : expiryOfTime(time, at.now)
  if (isError(expiry)) return expiry
  const old = hashToChange(state, argv, first, end, 2)
  if (isError(old)) return old
  if (!meetsPresence(old, args, at)) return ZERO
  const key = argv.key(1)
  const hash = old ?? createHash(state, key)
  hash.setAll(argv, first, at.prng, end)
  if (expiry === null) {
    if (!keeps) persistPairs(hash, argv, first, end)
    noteSet(state, 'hset', key)
    return ONE
  }
  state.notify(EVENT.HASH, 'hset', key)
  const changes = new ExpiryChange(state, key, hash, at)
  for (let i = first; i < end; i += 2) changes.expire(argv.bytes(i), expiry)
  changes.finish()
  return ONE
}

export const fieldExpiryCommands: readonly CommandSpec[] = [
  expiring('hexpire', 'EX'),
  expiring('hpexpire', 'PX'),
  expiring('hexpireat', 'EXAT'),
  expiring('hpexpireat', 'PXAT'),
  telling('httl', MS_PER_SECOND, true),
  telling('hpttl', 1, true),
  telling('hexpiretime', MS_PER_SECOND, false),
  telling('hpexpiretime', 1, false),
  command('hpersist', { parse: asIs, apply: applyHpersist }),
  command('hgetex', { parse: asIs, apply: applyHgetex }),
  command('hsetex', { parse: parseHsetex, apply: applyHsetex }),
]
