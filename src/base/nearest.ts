// Finds the known name that a misspelt one probably means.

/** The shortest known name that has all words of `name`, or else the one with the smallest edit distance. */
export function nearest(name: string, known: readonly string[]): string {
  const wordsOf = (text: string): string[] =>
    text.split(/[._-]+|(?<=[a-z])(?=[A-Z])/).map(word => word.toLowerCase())
  const words = wordsOf(name)
  const containing = known.filter(each => words.every(word => wordsOf(each).includes(word)))
  let best = ''
  let fewest = Number.POSITIVE_INFINITY
  for (const candidate of containing.length > 0 ? containing : known) {
    // The section is easily left out.
    const short = candidate.replace(/^(SLOTCAST_)?(?:node|cluster)[._]/i, '$1')
    const edits = Math.min(editDistance(name, candidate), editDistance(name, short) + 0.5)
    if (edits < fewest) {
      fewest = edits
      best = candidate
    }
  }
  return best
}

/** Levenshtein distance. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i]
    for (let j = 1; j <= b.length; j += 1) {
      const replaced = (row[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1)
      next.push(Math.min(replaced, (row[j] as number) + 1, (next[j - 1] as number) + 1))
    }
    row = next
  }
  return row[b.length] as number
}
