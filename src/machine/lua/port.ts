// What the Lua engine needs from outside.

import type { Argv } from '../../base/argv.ts'
import type { Reply } from '../replies/reply.ts'

export interface LuaPort {
  /** The bytes of `liblua5.1.wasm`. Asked for once, when the first script is compiled. */
  readModule(): Uint8Array
  /** @returns 40 hexadecimal digits in lower case */
  sha1(bytes: Uint8Array): string
}

/** What one run may do. All answers must be equal on all replicas. An exception passes through the engine. */
export interface ScriptHost {
  /**
   * Runs a command for `redis.call` or `redis.pcall`.
   *
   * @param argv is used again for the next command. Its bytes never change.
   * @param meter takes the work of the command. The engine charges for arguments and reply itself.
   */
  call(argv: Argv, meter: Meter): Reply
  /** For `redis.acl_check_cmd`. @returns null if there is no such command */
  mayCall(argv: Argv, meter: Meter): boolean | null
  /** For `redis.log`. @param level 0 (debug) to 3 (warning) */
  log(level: number, text: string): void
  /** The 32-bit seed of `math.random`. Asked for at most once in a run, and only if the script draws. */
  seed(): number
  /** The bound on the reply of the run, at least REPLY_BYTES_MAX. Asked for when the script has returned. */
  replyBytesMax(): number
  /** Whether numbers become arguments with the fewest digits, as in Redis 7.4. Otherwise they have 17. */
  readonly hasShortNumbers?: boolean
  /** Whether `server` is another name for `redis`. */
  readonly hasServerAlias?: boolean
}

export interface Meter {
  /** Units of work that the run may still use. */
  readonly left: number
  /** Whether `left` is negative. Faster, because V8 allocates a number as large as `left`. */
  readonly isSpent: boolean
  /** Never throws. If nothing is left, the run stops when the command has returned. */
  add(work: number): void
  /** Raises the bound of the run by `work`, unless it has met the bound. */
  extend(work: number): void
  /** Raises the bound on the memory of the run to WRITER_MEMORY_BYTES_MAX. */
  extendMemory(): void
  /** A limit of ours has refused something. The script may go on, but if it ends in an error, it counts as stopped. */
  meetLimit(): void
  /** Stops the run when the command has returned, because it has too much memory. */
  exceedMemory(): void
}
