// The kinds of options: what a row of table.ts says.

import type { TextPattern } from './shapes.ts'

type Common = {
  /** The description in docs/reference/configuration.md. */
  readonly doc: string
  /** Equal on all nodes that bootstrap a cluster. */
  readonly agreed?: true
  /** Keeps strangers out. Given as an empty string it is a fault: that comes from a variable that is not set. */
  readonly guards?: true
}

export type Option = Common &
  (
    | {
        /** A size is in bytes. */
        readonly kind: 'integer' | 'size'
        /** Null: `auto`, as the doc explains. */
        readonly default: number | null
        readonly range: readonly [number, number]
      }
    | {
        readonly kind: 'duration'
        /** The unit of the value, the range and a bare number. Absent: milliseconds. */
        readonly unit?: 'us'
        readonly default: number
        readonly range: readonly [number, number]
      }
    /** A number from 0 to 1. Null: `auto`, as the doc explains. */
    | { readonly kind: 'fraction'; readonly default: null }
    | { readonly kind: 'flag'; readonly default: boolean }
    | {
        readonly kind: 'text'
        readonly default: string
        readonly shape?: TextPattern
      }
    | { readonly kind: 'path'; readonly default: string }
    /** Text that is not shown anywhere: not in the log, not in errors. */
    | { readonly kind: 'secret'; readonly default: '' }
    | { readonly kind: 'choice'; readonly default: string; readonly choices: readonly string[] }
    /** `host:port` or `[v6]:port`. Null: derived from the listen address. */
    | { readonly kind: 'address'; readonly default: string | null }
    /** `n1=host:port, n2=host:port`, in YAML also a list. Empty: this node alone. */
    | { readonly kind: 'seeds'; readonly default: null }
    /** `internal=host:port, external=host:port`, in YAML also a list. Empty: none. */
    | { readonly kind: 'listeners'; readonly default: null }
    /** `host:port, host:port` or `wait`, in YAML also a list. */
    | { readonly kind: 'members'; readonly default: null }
    /** `https://a.example, http://localhost:*` or `*`, in YAML also a list. Empty: none. */
    | { readonly kind: 'origins'; readonly default: null }
    /** `broker.example, *.example`, in YAML also a list. Empty: none. */
    | { readonly kind: 'names'; readonly default: null }
  )

/** Whether an option's value is a number, or `auto`. */
export function isNumber({ kind }: Option): boolean {
  return kind === 'integer' || kind === 'size' || kind === 'fraction'
}
