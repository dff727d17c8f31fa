// What a user types into a search, as a glob pattern.

/** Text without `*`, `?` or `[` is searched anywhere in a name. Empty text matches everything. */
export function patternOf(text: string): string {
  if (text === '') return '*'
  return (/[*?[]/.test(text) ? text : `*${text.replaceAll('\\', '\\\\')}*`).toWellFormed()
}
