// Finds the broken links of a folder of HTML files.

import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

const ORIGIN = 'http://site.invalid'
const TAG = /<([a-z][a-z0-9]*)\s((?:"[^"]*"|[^">])*)>/g

const decode = (text: string): string =>
  text
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>')
    .replaceAll('&quot;', '"')
    .replaceAll('&amp;', '&')

type Document = { ids: Set<string>; links: { tag: string; href: string }[] }

function read(path: string): Document {
  const document: Document = { ids: new Set(), links: [] }
  // The text of a script may look like a tag.
  const html = readFileSync(path, 'utf8').replace(/(<script[^>]*>).*?<\/script>/gs, '$1')
  for (const [, tag = '', attributes = ''] of html.matchAll(TAG)) {
    for (const [, name, value = ''] of attributes.matchAll(/([\w:-]+)="([^"]*)"/g)) {
      if (name === 'id') document.ids.add(decode(value))
      if (name === 'href' || name === 'src') document.links.push({ tag, href: decode(value) })
    }
  }
  return document
}

/** The file that a web server sends for a path, if it serves `folder` at `base`. */
export function fileAt(folder: string, base: string, path: string): string | undefined {
  if (!path.startsWith(base)) return undefined
  const name = decodeURIComponent(path.replace(/\/$/, '/index.html').slice(base.length))
  const file = join(folder, name)
  return file.startsWith(folder) && existsSync(file) && statSync(file).isFile() ? file : undefined
}

/** A fault is a link to a missing file or anchor, or a part of a page that comes from another host. */
export function checkLinks(folder: string, base: string): { checked: number; faults: string[] } {
  const names = globSync('**/*.html', { cwd: folder }).sort()
  const documents = new Map(names.map(name => [join(folder, name), read(join(folder, name))]))
  // The navigation is on every page, so each broken address is reported only once.
  const faults = new Map<string, string>()
  let checked = 0
  for (const name of names) {
    for (const { tag, href } of documents.get(join(folder, name))?.links ?? []) {
      const url = new URL(href, ORIGIN + base + name)
      if (url.origin !== ORIGIN) {
        if (tag !== 'a' && url.protocol !== 'data:') faults.set(url.href, `${name}: loads ${href}`)
        continue
      }
      checked += 1
      const file = fileAt(folder, base, url.pathname)
      const anchor = decodeURIComponent(url.hash.slice(1))
      if (file === undefined) faults.set(url.href, `${name}: no file for ${href}`)
      else if (anchor !== '' && documents.get(file)?.ids.has(anchor) === false)
        faults.set(url.href, `${name}: no anchor for ${href}`)
    }
  }
  return { checked, faults: [...faults.values()] }
}
