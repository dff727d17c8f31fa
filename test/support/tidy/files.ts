// The text files that the tidy rules read.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export type TextFile = { readonly path: string; readonly text: string }

const TEXT = /\.(tsx?|mjs|md|proto|py|go|java|yml|yaml|sh|txt)$/
const GENERATED = /^src\/gen\/|\/(node_modules|target|__pycache__)\/|^test\/golden\//

/** Hand-written text files at or below `roots`. */
export function textFiles(...roots: readonly string[]): TextFile[] {
  const paths = roots.flatMap(root =>
    TEXT.test(root)
      ? [root]
      : readdirSync(root, { withFileTypes: true, recursive: true })
          .filter(entry => entry.isFile())
          .map(entry => join(entry.parentPath, entry.name)),
  )
  return paths
    .filter(path => TEXT.test(path) && !GENERATED.test(path))
    .map(path => ({ path, text: readFileSync(path, 'utf8') }))
}

/** Calls `visit` for each match, with its place as `file:line`. */
export function eachMatch(
  { path, text }: TextFile,
  pattern: RegExp,
  visit: (match: RegExpMatchArray, place: string) => void,
): void {
  for (const match of text.matchAll(pattern)) {
    const before = text.slice(0, match.index).split('\n')
    visit(match, `${path}:${before.length}`)
  }
}
