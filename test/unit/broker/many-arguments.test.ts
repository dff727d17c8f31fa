// Every command gets more arguments than fit on the stack.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { limits } from '../../../src/base/limits.ts'
import { parseMultibulk } from '../../../src/base/multibulk.ts'
import { NODE_COMMANDS } from '../../../src/broker/commands/table.ts'
import { CommandIndex } from '../../../src/broker/dispatch/command-index.ts'
import { COMMANDS } from '../../../src/machine/commands/table.ts'
import { fullTest } from '../../support/full.ts'
import { Rig } from './rig.ts'

const WORDS = 130_000
/** Commands that stop the process or its work. */
const LEFT_OUT = new Set(['debug', 'shutdown', 'client|pause'])

const TAIL = Buffer.from('$1\r\n1\r\n'.repeat(WORDS))

function wordsOf(name: string): Argv {
  // The cursor of a scan starts from the beginning.
  const head = name === 'scan' ? [name, '0'] : name.split('|')
  const args = head.map(word => `$${word.length}\r\n${word}\r\n`).join('')
  const bytes = Buffer.concat([Buffer.from(`*${head.length + WORDS}\r\n${args}`), TAIL])
  const argv = new Argv()
  parseMultibulk(argv, bytes, 0, bytes.length)
  return argv
}

fullTest('every command accepts 130,000 arguments or refuses them @long', () => {
  const commands = new CommandIndex(COMMANDS, NODE_COMMANDS)
  const names = [...commands.table.specs.values()].flatMap(facts => [
    facts.name,
    ...[...(facts.subcommands?.values() ?? [])].map(sub => sub.name),
  ])
  assert.ok(names.length > 150)
  for (const name of names.filter(one => !LEFT_OUT.has(one))) {
    const rig = new Rig({ mode: 'standalone' })
    const client = rig.client()
    const argv = wordsOf(name)
    rig.broker.execute(client.session, argv, 1, null)
    rig.clock.turn()
    const waits = client.session.waits.size > 0
    assert.ok(waits || client.answers.length > 0 || client.closed !== null, name)
  }
})

test('a read that gets a limit of its reply is refused if replicas could not parse it any more @long', () => {
  const rig = new Rig({ mode: 'standalone' })
  const client = rig.client()
  const streams = ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS']
  const keys = Math.floor((limits.argsMax - streams.length) / 2)
  const argv = Argv.from([...streams, ...new Array<string>(keys * 2).fill('1')])
  rig.broker.execute(client.session, argv, 1, null)
  assert.match(client.heard.at(-1) ?? '', /^ERR the command is too large/)
})
