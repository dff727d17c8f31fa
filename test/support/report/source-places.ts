// Where in this project's code a stack trace, or what a crashed process printed, points to.

import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'

const PLACE = /(file:\/\/[^\s()]+?):(\d+)(?::\d+)?/g

/** As `test/unit/a.test.ts:12`, the innermost first, each once. */
export function sourcePlaces(text: string): string[] {
  const places = new Set<string>()
  for (const [, url = '', line] of text.matchAll(PLACE)) {
    if (!url.includes('/node_modules/')) places.add(`${shortPath(fileURLToPath(url))}:${line}`)
  }
  return [...places]
}

/** Relative to where the run was started, as a person would type it. */
export function shortPath(path: string): string {
  const short = relative('', path)
  return short.startsWith('..') ? path : short
}
