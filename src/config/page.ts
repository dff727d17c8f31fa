// Prints the table of options, for docs/reference/configuration.md and for `slotcast node --help`.

import type { Option } from './option.ts'
import { environmentName, OPTION_KEYS, OPTIONS } from './table.ts'

const INTRODUCTION = `# Configuration

Generated from \`src/config/table.ts\` by \`npm run docs\`. Change it there.

A node reads YAML files and the environment:

    slotcast node --config cluster/cluster.yaml --config cluster/node-1.yaml

The first file has the options that all nodes share, the second one the node's own options.
Precedence: environment > later file > earlier file > default. An unknown key is an error that
suggests the nearest known key. The node logs its effective configuration when it starts.

Options marked *agreed*, and the names of the seeds, must be the same on all nodes that found a cluster.
Afterwards nodes recognise each other by the id of the cluster. \`cluster.name\` and \`cluster.enabled\` never
change; the numbers of shards and replicas in the files have no effect any more.
`

const LINE_MAX = 120

/** The text of docs/reference/configuration.md. */
export function configurationPage(): string {
  const parts = [INTRODUCTION]
  let section = ''
  for (const key of OPTION_KEYS) {
    const option: Option = OPTIONS[key]
    const top = key.slice(0, key.indexOf('.'))
    if (top !== section) {
      section = top
      parts.push(`## \`${section}\`\n`)
    }
    parts.push(
      `### \`${key}\`\n\n${describe(option)}${option.agreed ? ' *Agreed.*' : ''}\n` +
        `Environment: \`${environmentName(key)}\`\n\n${wrap(option.doc)}\n`,
    )
  }
  return parts.join('\n')
}

/** Breaks `text` into lines of at most LINE_MAX characters. All but the first begin with `indent`. */
export function wrap(text: string, indent = ''): string {
  const lines = new RegExp(`(.{1,${LINE_MAX - indent.length}})(?: |$)`, 'g')
  return text.replace(lines, `$1\n${indent}`).trimEnd()
}

/** One line for each option, for a terminal. */
export function configurationHelp(): string {
  const lines = OPTION_KEYS.map(key => {
    const option: Option = OPTIONS[key]
    return `  ${key.padEnd(44)} ${describe(option)}`
  })
  return `\nOptions of the configuration files (docs/reference/configuration.md explains them):\n${lines.join('\n')}\n`
}

function describe(option: Option): string {
  switch (option.kind) {
    case 'integer':
      return `integer, ${option.range[0]}..${option.range[1]}, default ${option.default ?? 'auto'}.`
    case 'fraction':
      return 'number, 0..1, default auto.'
    case 'flag':
      return `true or false, default ${option.default}.`
    case 'choice':
      return `${option.choices.join(' | ')}, default ${option.default}.`
    case 'address':
      return `host:port, default ${option.default ?? 'see below'}.`
    case 'members':
      return 'list of host:port, or `wait`, default empty.'
    case 'seeds':
      return 'list of name=host:port, default empty.'
    case 'origins':
      return 'list of origins, default empty.'
    case 'secret':
      return 'text that the node never shows, default empty.'
    case 'names':
      return 'list of host names, default empty.'
    case 'text':
      return `text, default ${option.default || 'empty'}.`
  }
}
