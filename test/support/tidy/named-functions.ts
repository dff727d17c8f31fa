// Finds source files and functions that a document names and that do not exist.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TextFile } from './files.ts'

/** `broker/broker.ts`: a path from src/ or from the root, or the end of a path in test/. */
const FILE = /`([\w./-]+\.(?:ts|mjs|proto))`/g
/** `ROOM/file.ts` stands for any file. */
const PATTERN = /\b[A-Z]{3,}\b/
/** `execute()`, `#onData()` */
const FUNCTION = /`(#?\w+)\(\)`/g
/** A list item, a table row or a paragraph. */
const ITEM = /\n(?=\s*(?:\d+\. |- |\|)|\n)/

const tests = readdirSync('test', { recursive: true, encoding: 'utf8' }).map(path => `test/${path}`)

function find(name: string): string | undefined {
  const path = [join('src', name), name].find(existsSync)
  return path ?? tests.find(test => test.endsWith(`/${name}`))
}

/** A function is looked for in the files that the same item names. */
export function missingFunctions({ path, text }: TextFile): string[] {
  const faults: string[] = []
  for (const item of text.split(ITEM)) {
    const names = [...item.matchAll(FILE)].flatMap(([, name = '']) =>
      PATTERN.test(name) ? [] : name,
    )
    const files = names.map(find)
    for (const [i, name] of names.entries())
      if (files[i] === undefined) faults.push(`${path}: there is no file ${name}`)
    const sources = files.flatMap(file => (file === undefined ? [] : readFileSync(file, 'utf8')))
    for (const [, name = ''] of item.matchAll(FUNCTION)) {
      if (!sources.some(source => defines(source, name)))
        faults.push(
          `${path}: ${name}() is not in ${names.join(' or ') || 'a file named beside it'}`,
        )
    }
  }
  return faults
}

/** Whether `source` has a function, or a class with a method, called `name`. */
function defines(source: string, name: string): boolean {
  const modifiers = '(?:(?:static|readonly|override|async|get|set) )*'
  return new RegExp(
    `^(?:export )?(?:async )?(?:function\\*?|const) ${name}\\b|^  ${modifiers}\\*?${name}(?:<.*)?(?:\\(| = )`,
    'm',
  ).test(source)
}
