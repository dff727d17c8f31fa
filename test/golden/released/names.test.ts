// Routes, commands, flags, settings and npm scripts of the releases still exist. integration/metrics.test.ts has the
// metrics of nodes.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { Command } from 'commander'
import { OPTIONS } from '../../../src/config/table.ts'
import { route } from '../../../src/server/http/router.ts'
import { HttpServer } from '../../../src/server/http/server.ts'
import { systemClock } from '../../../src/system/ports.ts'
import { quiet } from '../../support/logger.ts'
import { documentedMetrics } from '../../support/monitoring-files.ts'
import { Rig } from '../../unit/broker/rig.ts'
import { plain } from '../../unit/machine/run.ts'
import { released } from './names.ts'

test('each route of the API leads to an operation, and each page answers', async t => {
  const rig = new Rig({ clock: systemClock })
  const server = new HttpServer({
    listen: { host: '127.0.0.1', port: 0 },
    metrics: rig.metrics,
    logger: quiet,
    ready: () => null,
    topology: () => ({}),
    broker: rig.broker,
    origins: { allowed: [], hosts: [] },
    secret: () => '',
  })
  await new Promise(resolve => server.open(resolve))
  t.after(() => new Promise<void>(resolve => server.close(resolve)))
  for (const line of released('route')) {
    const [method, path = ''] = line.replace(/\{\w+\}/g, '1').split(' ')
    if (path.startsWith('/v1/')) {
      const match = route(method, path)
      assert.ok(match !== null && 'id' in match, line)
    } else {
      const response = await fetch(`http://127.0.0.1:${server.port}${path}`)
      assert.doesNotMatch(await response.text(), /^nothing at/, line)
    }
  }
})

test('each command takes its flags', async t => {
  // The program builds its commands when it is loaded, and would then run one.
  const parse = t.mock.method(Command.prototype, 'parseAsync', async () => {})
  await import('../../../src/main.ts')
  const program = parse.mock.calls[0]?.this as Command
  for (const line of released('command')) {
    const [, ...words] = line.split(' ')
    let command = program
    const flags = [...program.options]
    for (const word of words) {
      if (word.startsWith('-')) {
        const isTaken = flags.some(({ long, short }) => word === long || word === short)
        assert.ok(isTaken, `${word} of ${line}`)
        continue
      }
      const below = command.commands.find(one => [one.name(), ...one.aliases()].includes(word))
      command = below ?? assert.fail(line)
      flags.push(...command.options)
    }
  }
})

test('each setting and each npm script has its name', () => {
  const { scripts } = JSON.parse(
    readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'),
  )
  assert.deepEqual(
    released('setting').filter(name => !(name in OPTIONS)),
    [],
  )
  assert.deepEqual(
    released('script').filter(name => !(name in scripts)),
    [],
  )
})

test('each Redis command is known', () => {
  const reply = new Rig().client().await('COMMAND', 'LIST') ?? assert.fail('no reply')
  const known = plain(reply) as string[]
  assert.deepEqual(
    released('redis').filter(name => !known.includes(name)),
    [],
  )
})

// chaos/alert-backup.ts compares the manual with what an agent serves.
test('each metric of the backup agent has its name', () => {
  const documented = documentedMetrics('agent')
  assert.deepEqual(
    released('agent-metric').filter(name => !documented.includes(name)),
    [],
  )
})
