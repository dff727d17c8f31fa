// Checks the lines that a node logs.

/** Duplicate keys at the top level of a JSON object. Parsers keep only one of them, and not all the same. */
export function doubleKeys(line: string): string[] {
  const seen = new Set<string>()
  const double: string[] = []
  let depth = 0
  // Strings are matched as a whole, so brackets in them do not count.
  for (const [token, text, colon] of line.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?|[{}[\]]/g)) {
    if (text === undefined) depth += token === '{' || token === '[' ? 1 : -1
    else if (colon !== undefined && depth === 1) {
      if (seen.has(text)) double.push(JSON.parse(text) as string)
      seen.add(text)
    }
  }
  return double
}
