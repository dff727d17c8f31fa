// Reads the navigation from docs/README.md: each `##` heading is a section, and has the links below it.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './folders.mjs'
import { addressOf, targetOf } from './pages.mjs'

const INDEX = 'docs/README.md'

function itemOf([, text, href], base) {
  const target = targetOf(INDEX, href)
  const anchor = /#.*/.exec(href)?.[0] ?? ''
  const address = target && addressOf(target)
  // VitePress puts the base only before the addresses of pages.
  const link = address ? `${address.endsWith('.html') ? '/' : base}${address}${anchor}` : href
  return { text: text.replaceAll('`', ''), link }
}

export function sections(base) {
  const [, ...parts] = readFileSync(join(ROOT, INDEX), 'utf8').split(/^## /m)
  if (parts.length === 0) throw new Error(`${INDEX} has no ## sections to make the navigation from`)
  return parts.map((part, i) => ({
    text: part.slice(0, part.indexOf('\n')),
    items: [...part.matchAll(/\[([^\]]+)\]\(([^)\s]+)\)/g)].map(link => itemOf(link, base)),
    // A section also opens when the reader is on one of its pages.
    collapsed: i > 1,
  }))
}
