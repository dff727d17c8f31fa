// A bug that is put into the product on purpose, and what must catch it.

export type Planted = {
  readonly name: string
  /** What is wrong, and where it is written that it must not be. */
  readonly what: string
  readonly edits: readonly { readonly file: string; readonly from: string; readonly to: string }[]
  /** Seeds of which at least one fails, or tests of which at least one fails. */
  readonly caughtBy:
    | {
        readonly seeds: string
        /** Tried first, to save time. A change to the product can make it pass. */
        readonly likely?: number
        readonly flags?: readonly string[]
      }
    | { readonly tests: string }
}
