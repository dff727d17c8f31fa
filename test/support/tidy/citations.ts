// Finds citations of documents, sections, rules and invariants that do not exist.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { eachMatch, type TextFile } from './files.ts'

const ANY = /\.md\b|decisions\/|\b(RAFT|COMMANDS|DECISIONS|HOUSE|COMPASS|MODELS|REVIEW) /
const DOCUMENT = /(?<![\w/:.-])(?:\.{0,2}\/)*[\w./-]*\w\.md\b(?:#[\w-]+)?/g
/** `raft.md 3.8`, `semantics.md 1, rule 2`, `[raft.md](raft.md) 9, invariant 4`. */
const SECTION =
  /\b(raft|semantics)\.md\)? ([0-9][0-9.]*[0-9]|[0-9])(?:, (rule|invariant) ([0-9]+))?/g
/** `decisions/0003`, with or without the rest of the name. */
const DECISION = /\bdecisions\/([0-9]{4})/g
/** Notes that were never in the repository. */
const OUTSIDE = /\b(RAFT|COMMANDS|DECISIONS|HOUSE|COMPASS|MODELS|REVIEW)(\.md)? §?[0-9]/g

const decisions = readdirSync('docs/internals/decisions')

export function brokenCitations(file: TextFile): string[] {
  if (!ANY.test(file.text)) return []
  const faults: string[] = []
  const check = (pattern: RegExp, isBroken: (match: RegExpMatchArray) => boolean): void =>
    eachMatch(file, pattern, (match, place) => {
      if (isBroken(match)) faults.push(`${place}: ${match[0]} does not exist in this repository`)
    })
  check(OUTSIDE, () => true)
  check(DOCUMENT, ([name]) => !documentExists(name, dirname(file.path)))
  check(DECISION, ([, number = '']) => !decisions.some(name => name.startsWith(number)))
  check(SECTION, ([, document, section = '', kind, number]) => {
    const text = sectionOf(readFileSync(`docs/internals/${document}.md`, 'utf8'), section)
    if (text === null) return true
    if (kind === 'rule') return !new RegExp(`^ *${number}\\. `, 'm').test(text)
    return kind === 'invariant' && !new RegExp(`^\\| ${number} \\|`, 'm').test(text)
  })
  return faults
}

/** A document is named by its path from the file, from a folder of docs/ or from the root. */
function documentExists(citation: string, from: string): boolean {
  const [name = '', anchor] = citation.split('#')
  const path = [from, 'docs', 'docs/internals', 'docs/reference', '.']
    .map(base => join(base, name))
    .find(existsSync)
  if (path === undefined) return false
  return anchor === undefined || anchorsOf(readFileSync(path, 'utf8')).has(anchor)
}

/** Anchors of headings, as GitHub makes them, and explicit ones. */
function anchorsOf(markdown: string): ReadonlySet<string> {
  const titles = [...markdown.matchAll(/^#+ (.*)$/gm)].map(([, title = '']) => title)
  const anchor = (title: string): string =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-')
  const named = [...markdown.matchAll(/<a id="([^"]+)">/g)].map(([, id = '']) => id)
  return new Set([...titles.map(anchor), ...named])
}

/**
 * The text below the heading `## 3 Title` or `### 3.4 Title`, up to the next heading of its level; null: there is none.
 */
function sectionOf(markdown: string, number: string): string | null {
  const lines = markdown.split('\n')
  const start = lines.findIndex(line => new RegExp(`^#+ ${number} `).test(line))
  if (start < 0) return null
  const level = lines[start]?.indexOf(' ') ?? 0
  const length = lines.slice(start + 1).findIndex(line => {
    const marks = /^(#+) /.exec(line)?.[1]
    return marks !== undefined && marks.length <= level
  })
  return lines.slice(start, length < 0 ? undefined : start + 1 + length).join('\n')
}
