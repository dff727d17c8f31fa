// Records the names of this checkout, at the commit of a release: `bin/node test/golden/released/write.ts >COMMIT.txt`.

import { mock } from 'node:test'
import { Command } from 'commander'
import manifest from '../../../package.json' with { type: 'json' }
import { ROUTES } from '../../../src/api/routes.ts'
import { OPTIONS } from '../../../src/config/table.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { askAt, listOf } from '../../chaos/connection.ts'
import { documentedMetrics } from '../../support/monitoring-files.ts'

function print(kind: string, names: readonly string[]): void {
  for (const name of names) console.log(`${kind} ${name}`)
}

function linesOf(command: Command, path: string): string[] {
  const flags = command.options.flatMap(({ short, long }) => [short ?? [], long ?? []].flat())
  const below = command.commands.flatMap(one =>
    [one.name(), ...one.aliases().filter(Boolean)].flatMap(name => linesOf(one, `${path} ${name}`)),
  )
  return [[path, ...flags].join(' '), ...below]
}

// The program builds its commands when it is loaded, and would then run one.
const parse = mock.method(Command.prototype, 'parseAsync', async () => {})
await import('../../../src/main.ts')

print(
  'route',
  Object.values(ROUTES).map(({ method, path }) => `${method} ${path}`),
)
print('command', linesOf(parse.mock.calls[0]?.this as Command, 'slotcast'))
print('setting', Object.keys(OPTIONS))
// npm runs `postinstall`, and no user does.
print(
  'script',
  Object.keys(manifest.scripts).filter(name => name !== 'postinstall'),
)
print('metric', documentedMetrics('node'))
print('agent-metric', documentedMetrics('agent'))
await LocalCluster.run({ nodes: 1 }, async cluster => {
  print(
    'redis',
    listOf(await askAt(cluster.respPort(1), ['COMMAND', 'LIST']))
      .map(String)
      .sort(),
  )
})
