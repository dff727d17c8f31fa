// `slotcast outbox`: its flags and its help. The code of a command is loaded when it runs.

import { type Command, Option } from 'commander'
import { addAccessFlags } from '../access-flags.ts'
import { addAddressFlags } from '../ctl/target.ts'

/** The relay holds only one read. With the default heap, its garbage would pile up during a long backlog. */
const HEAP_FLAGS = ['--max-semi-space-size=8', '--max-old-space-size=192']
const EPILOGUE = `
Without a URL, \`run\` takes DATABASE_URL, or else PGHOST, PGUSER, PGPASSWORD and the other variables of psql.
The flags for TLS and the user concern the cluster. See docs/outbox.md.`

function tableOption(): Option {
  const option = new Option('--table <name>', 'the table, perhaps with its schema')
  return option.default('slotcast_outbox')
}

export function addOutboxCommands(program: Command): void {
  const load = () => import('./relaying.ts')
  const outbox = program
    .command('outbox')
    .description('turn rows that a PostgreSQL transaction has committed into jobs')
    .showHelpAfterError('(slotcast outbox --help shows the commands)')
    .addHelpText('afterAll', EPILOGUE)
  outbox
    .command('schema')
    .description('print the SQL that creates or upgrades the table')
    .addOption(tableOption())
    .action(async (_, command: Command) => (await load()).schemaCommand(command.opts()))
  addAccessFlags(addAddressFlags(outbox.command('run [url]')))
    .description('add a job for each row and delete the row, until Ctrl-C')
    .addOption(tableOption())
    .option('--remember-ids <duration>', 'how long an id prevents a second job (default: 1d)')
    .option('--metrics <host:port>', 'serve /metrics for Prometheus')
    .action(async (url: string | undefined, _, command: Command) => {
      const { giveHeap } = await import('../../config/memory-plan.ts')
      giveHeap(HEAP_FLAGS)
      await (await load()).runCommand(command, url, command.opts())
    })
}
