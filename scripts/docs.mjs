// Writes the pages, the chart's schema and the clients' tables from tables in src/ and from proto/. Run: npm run docs
// With --check it writes nothing and fails when a page on disk differs.
import { readFileSync, writeFileSync } from 'node:fs'
import { openApi } from '../src/api/openapi.ts'
import { configurationPage } from '../src/config/page.ts'
import { chartSchema } from './docs/chart-schema.ts'
import { cliPage } from './docs/cli-page.ts'
import { clientCommands, javaCommands } from './docs/client-commands.ts'
import { commandsPage } from './docs/commands-page.ts'
import { errorsPage } from './docs/errors-page.ts'
import { javaOptions } from './docs/java-options.ts'
import { jobOptions } from './docs/job-options.ts'

const pages = [
  ['docs/reference/configuration.md', configurationPage],
  ['docs/reference/commands.md', commandsPage],
  ['docs/reference/cli.md', cliPage],
  ['docs/reference/errors.md', errorsPage],
  ['docs/reference/openapi.json', () => `${JSON.stringify(openApi(), null, 2)}\n`],
  ['cluster/chart/values.schema.json', chartSchema],
  // A chart can read only its own files.
  ['cluster/chart/haproxy.cfg', () => readFileSync('cluster/no-slots/haproxy.cfg', 'utf8')],
  ['src/base/job-options.ts', jobOptions],
  ['src/client/command-table.ts', clientCommands],
  ['clients/java/client/src/main/java/io/slotcast/internal/CommandTable.java', javaCommands],
  ['clients/java/client/src/main/java/io/slotcast/jobs/EntryOptions.java', javaOptions],
]

for (const [path, make] of pages) {
  if (!process.argv.includes('--check')) writeFileSync(path, make())
  else if (readFileSync(path, 'utf8') !== make()) {
    console.error(`${path} is out of date: npm run docs`)
    process.exitCode = 1
  }
}
