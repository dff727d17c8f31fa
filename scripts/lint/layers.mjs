// The layers of src/, and the lint rules that hold them.
//
// `npm run layers` writes the rules to layers.json, which biome.json extends. `--check` fails if that file is stale.

import { readFileSync, writeFileSync } from 'node:fs'

/** What each folder may import. src/node and src/program.ts compose all of them. */
const IMPORTS = {
  base: '',
  raft: 'base',
  machine: 'base',
  topology: 'base',
  grpc: 'base',
  tls: 'base',
  api: 'base',
  storage: 'base raft',
  replica: 'base raft storage',
  control: 'base machine topology storage replica',
  broker: 'base machine topology replica',
  'server/resp': 'base machine broker tls',
  'server/grpc': 'base machine broker gen grpc tls',
  'server/http': 'base api machine broker tls',
  transport: 'base raft replica gen grpc tls server',
  client: 'base gen grpc',
  testing: 'base client',
  console: 'api',
  config: 'base topology',
  system: 'base topology storage config',
  replay: 'base machine replica broker system',
  load: 'base machine client system',
  recover: 'base raft machine storage topology replica broker config system replay',
  migrate: 'base machine topology broker client config system load gen grpc',
  objects: 'base system',
  backup: 'base machine topology replica broker client system load replay objects',
  outbox: 'base client system',
  cli: 'outbox base api machine topology storage client config system recover load migrate objects backup testing gen grpc',
}
/** These folders reach the outside world only through their ports. */
const PORTED = ['base', 'raft', 'machine', 'topology', 'storage', 'replica', 'control', 'broker']
const REAL_DISK = '!src/storage/node-disk.ts'
const DENIED_GLOBALS = {
  Date: 'time enters by the Clock port',
  performance: 'time enters by the Clock port',
  setTimeout: 'use Clock.after',
  setInterval: 'use Clock.after',
  setImmediate: 'use Clock.after',
  process: 'settings enter by options',
  crypto: 'use the Random port',
  console: 'use the Logger port',
}

// Biome matches the text of an import, in which `server/resp` may be only `../resp`.
const NAMES = new Set([...Object.keys(IMPORTS).flatMap(folder => folder.split('/')), 'gen', 'node'])

const override = (includes, rule, options) => ({
  includes: [...includes, REAL_DISK],
  linter: { rules: { style: { [rule]: { level: 'error', options } } } },
})

function importRules([folder, imports]) {
  const allowed = [...folder.split('/'), ...imports.split(' ')]
  // src/machine has a folder `load` too, which it imports without its own name.
  if (folder === 'machine') allowed.push('load')
  const denied = [...NAMES].filter(name => !allowed.includes(name)).map(name => `**/${name}/**`)
  const patterns = [
    {
      group: allowed.includes('machine') ? [...denied, '!**/machine/load/**'] : denied,
      message: `src/${folder} may import only: ${imports || 'nothing'}`,
    },
  ]
  if (PORTED.includes(folder))
    patterns.push({
      group: ['node:*', '@grpc/*', '!node:buffer'],
      message: `src/${folder} opens nothing: ask for a port`,
    })
  return override([`src/${folder}/**`], 'noRestrictedImports', { patterns })
}

const ported = PORTED.map(folder => `src/${folder}/**`)
const overrides = [
  ...Object.entries(IMPORTS).map(importRules),
  {
    ...importRules(['cli', IMPORTS.cli.replace(' migrate', '')]),
    includes: ['src/cli/**', '!src/cli/migrate/**'],
  },
  override(ported, 'noRestrictedGlobals', { deniedGlobals: DENIED_GLOBALS }),
]
const text = `{ "overrides": [\n${overrides.map(each => JSON.stringify(each)).join(',\n')}\n] }\n`
const path = new URL('layers.json', import.meta.url)

if (!process.argv.includes('--check')) writeFileSync(path, text)
else if (readFileSync(path, 'utf8') !== text) {
  console.error('scripts/lint/layers.json is stale: run `npm run layers`')
  process.exit(1)
}
