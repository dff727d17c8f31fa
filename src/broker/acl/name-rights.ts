// Which keys or channels a selector allows.

import type { Argv } from '../../base/argv.ts'
import { aclBudget } from './acl-budget.ts'
import { NamePattern } from './name-pattern.ts'

/** `access`: what is allowed with the names, as bits. */
type Entry = { readonly pattern: NamePattern; readonly access: number }

export class NameRights {
  /** `~*`, `&*`: every name, the empty one too. */
  #isAll = false
  /** By the text of the pattern. */
  readonly #entries = new Map<string, Entry>()
  /** The same as a list, which is faster to go through; null: they have changed. */
  #list: readonly Entry[] | null = null
  /** The place in the list that allowed the last name. The next one is often like it. */
  #recent = 0

  /** @param other whose rights to copy; null: no rights */
  constructor(other: NameRights | null) {
    if (other === null) return
    this.#isAll = other.#isAll
    for (const [text, entry] of other.#entries) this.#entries.set(text, entry)
  }

  /** Whether every name has `access`, as with `%R~*`. */
  allowEvery(access: number): boolean {
    return this.#isAll || ((this.#entries.get('*')?.access ?? 0) & access) === access
  }

  get isAll(): boolean {
    return this.#isAll
  }

  get list(): readonly Entry[] {
    this.#list ??= [...this.#entries.values()]
    return this.#list
  }

  /**
   * Whether `access` to the name in word `i` is allowed. False also if the command takes too much work (acl-budget.ts).
   */
  allow(argv: Argv, i: number, access: number): boolean {
    if (this.#isAll) return true
    const entries = this.#list ?? this.list
    const recent = this.#recent
    if (recent < entries.length && allows(entries[recent] as Entry, argv, i, access)) return true
    if (!aclBudget.spend(entries.length)) return false
    for (let k = 0; k < entries.length; k += 1) {
      if (!allows(entries[k] as Entry, argv, i, access)) continue
      this.#recent = k
      return true
    }
    return false
  }

  /** Whether word `i` is a pattern of the list, word for word. */
  has(argv: Argv, i: number): boolean {
    return this.#isAll || this.#entries.has(argv.latin1(i))
  }

  /** The next name is compared with the first pattern first. */
  rewind(): void {
    this.#recent = 0
  }

  setAll(isAll: boolean): void {
    this.#isAll = isAll
    this.#entries.clear()
    this.#list = null
  }

  /** @returns all access that the pattern has by now */
  add(text: string, access: number): number {
    const known = this.#entries.get(text)
    const pattern = known?.pattern ?? new NamePattern(text)
    const all = access | (known?.access ?? 0)
    this.#entries.set(text, { pattern, access: all })
    this.#list = null
    return all
  }
}

function allows({ pattern, access }: Entry, argv: Argv, i: number, asked: number): boolean {
  return (access & asked) === asked && pattern.matches(argv, i)
}
