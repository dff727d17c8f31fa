// The first line of a script, if it is like `#!lua flags=no-writes,allow-oom`.

import { type ErrorReply, fail } from '../replies/reply.ts'

/** Their order is that of FUNCTION LIST, and of the bits in the log (scripts/callee.ts). */
export const FLAGS = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
] as const
export type ScriptFlag = (typeof FLAGS)[number]

export type Shebang = {
  readonly kind: 'shebang'
  /** null: the script has no such line, which Redis treats differently from a line without flags. */
  readonly flags: ReadonlySet<ScriptFlag> | null
  /** Where the Lua text begins. It keeps the end of the line, so that lines keep their numbers. */
  readonly bodyAt: number
}

const NONE: Shebang = { kind: 'shebang', flags: null, bodyAt: 0 }
/** Far more than all flags need. */
const LINE_BYTES_MAX = 1024

export function parseShebang(text: Buffer): Shebang | ErrorReply {
  if (text[0] !== 0x23 || text[1] !== 0x21) return NONE
  const bodyAt = text.subarray(0, LINE_BYTES_MAX).indexOf('\n')
  if (bodyAt < 0) return fail('ERR Invalid script shebang')
  const [engine, ...options] = text.toString('utf8', 0, bodyAt).trimEnd().split(/\s+/)
  if (engine !== '#!lua') return fail(`ERR Unexpected engine in script shebang: ${engine}`)
  const flags = new Set<ScriptFlag>()
  for (const option of options) {
    if (!option.startsWith('flags=')) return fail(`ERR Unknown lua shebang option: ${option}`)
    const names = option.slice('flags='.length)
    for (const name of names === '' ? [] : names.split(',')) {
      const flag = FLAGS.find(known => known === name)
      if (flag === undefined) return fail(`ERR Unexpected flag in script shebang: ${name}`)
      flags.add(flag)
    }
  }
  return { kind: 'shebang', flags, bodyAt }
}
