// Turns the XADDs of jobs into commands of XADDMANY.

import type { Word } from './commands.ts'

/** `words` follow the key of XADD. Those before `firstField` are its options and the ID. */
export type Appended = { readonly words: readonly Word[]; readonly firstField: number }

function haveSameOptions(a: Appended, b: Appended): boolean {
  if (a.firstField !== b.firstField) return false
  for (let i = 0; i < a.firstField; i += 1) if (a.words[i] !== b.words[i]) return false
  return true
}

/** Splits `all` wherever the options change. */
export function runsOf<T extends Appended>(all: readonly T[]): T[][] {
  const runs: T[][] = []
  for (const each of all) {
    const last = runs.at(-1)
    if (last !== undefined && haveSameOptions(last[0] as T, each)) last.push(each)
    else runs.push([each])
  }
  return runs
}

export function batchWords(
  key: string,
  options: readonly Word[],
  run: readonly Appended[],
): Word[] {
  const { words: first, firstField } = run[0] as Appended
  const all = ['XADDMANY', key, String(run.length), ...options, ...first.slice(0, firstField)]
  for (const { words } of run) {
    all.push(String((words.length - firstField) / 2))
    for (let i = firstField; i < words.length; i += 1) all.push(words[i] as Word)
  }
  return all
}
