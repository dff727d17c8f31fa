// Builds the site in dist/site from the Markdown of the repository. README.md in this folder describes the options.

import { cpSync, existsSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { build } from 'vitepress'
import { PUBLIC, ROOT, SITE, STAGE } from './folders.mjs'
import { stagePages, write } from './pages.mjs'
import { makeReferences } from './references.mjs'

function refuse(message) {
  console.error(message)
  process.exit(2)
}

const { values } = parseArgs({
  options: {
    base: { type: 'string', default: '/' },
    out: { type: 'string' },
    'pages-only': { type: 'boolean', default: false },
  },
})
if (!/^\/([\w~-][\w.~-]*(\/|$))*$/.test(values.base))
  refuse(`--base takes a path such as /slotcast/, not '${values.base}'`)
const outDir = resolve(ROOT, values.out ?? 'dist/site')
// The build empties its output folder.
if (values.out !== undefined && existsSync(outDir)) refuse(`--out names ${outDir}, which exists`)

rmSync(STAGE, { recursive: true, force: true })
stagePages()
if (!values['pages-only']) makeReferences()
// Mermaid comes bundled. Bundling it again would take longer than building all pages.
cpSync(join(SITE, 'node_modules/mermaid/dist/mermaid.min.js'), join(PUBLIC, 'mermaid.min.js'))

// VitePress looks for its settings and its theme beside the pages.
const from = path => `from ${JSON.stringify(join(SITE, path))}`
const base = JSON.stringify(values.base.replace(/\/?$/, '/'))
const config = `import { configure } ${from('config.mjs')}\nexport default configure(${base})`
write(join(STAGE, '.vitepress/config.mjs'), config)
write(
  join(STAGE, '.vitepress/theme/index.mjs'),
  `export { theme as default } ${from('theme/index.mjs')}`,
)
rmSync(outDir, { recursive: true, force: true })
await build(STAGE, { outDir })
