// docs/reference/commands.md: every command stands in it, and what is said to differ exists.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { DIFFERENCES } from '../../../scripts/docs/command-differences.ts'
import { commandsPage, documentedCommands } from '../../../scripts/docs/commands-page.ts'

test('the page on disk is current and has every command', () => {
  const page = commandsPage()
  assert.equal(readFileSync('docs/reference/commands.md', 'utf8'), page, 'npm run docs')
  const names = documentedCommands().map(({ name }) => name)
  assert.ok(names.length > 100, `only ${names.length} commands`)
  for (const name of names) {
    const shown = name.replace('|', ' ').toUpperCase()
    assert.ok(page.includes(`| \`${shown}\` |`), name)
  }
})

test('commands that Redis does not have claim no version of it', () => {
  const page = commandsPage()
  for (const name of ['XGROUP CFGSET', 'XINFO ENTRY', 'ACL QUOTA', 'SLOTCAST HEALTH'])
    assert.ok(page.includes(`| \`${name}\` | Slotcast |`), name)
  assert.ok(page.includes('| `XADD` | 5.0.0 |'))
  // Redis 1.0 had no subcommands, so this finds those that are added to its commands.
  assert.doesNotMatch(page, /^\| `\w+ \S+` \| 1\.0\.0 /m)
})

test('every difference belongs to a command there is', () => {
  const names = new Set(documentedCommands().map(({ name }) => name))
  assert.deepEqual(
    DIFFERENCES.flatMap(difference => difference.names).filter(name => !names.has(name)),
    [],
  )
})
