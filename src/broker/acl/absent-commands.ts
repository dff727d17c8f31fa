// The commands of Redis 6.2 to 8.8, its Sentinel, its modules and Valkey 9.1 that Slotcast does not have.
//
// Rules that users bring along name them. Such a rule is kept and has no effect, which is also what earlier builds do
// with a stored rule that they do not know. So it needs no cluster version.

import { LEADER_WORD } from '../redis-words.ts'

/** By the name of a command that has subcommands: the absent ones. */
const SUBCOMMANDS: Readonly<Record<string, string>> = {
  client: 'capa import-source',
  cluster: `cancelslotmigrations count-failure-reports flushslot getslotmigrations links migrateslots slot-stats
    syncslots`,
  commandlog: 'get help len reset',
  hotkeys: 'get help reset start stop',
  module: 'help list load loadex unload',
  script: 'debug',
  sentinel: `config debug flushconfig info-cache is-${LEADER_WORD}-down-by-addr monitor pending-scripts remove reset set
    simulate-failure`,
}

const COMMANDS = `
  arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring
  arscan arseek arset
  clusterscan commandlog digest host: increx post stralgo
  geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore
  hotkeys lolwut migrate module trimslots
  pfdebug pfselftest
  vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim`

const OF_MODULES = /^(_?ft|bf|cf|cms|graph|json|search|tdigest|timeseries|topk|ts)\.[\w.]{1,64}$/i
const CATEGORIES = /^@(array|bloom|cms|cuckoo|json|search|tdigest|timeseries|topk)$/i

/** What the rules need to know of a command's name. */
export type CommandShape = { readonly isSubcommand: boolean; readonly hasSubcommands: boolean }

function wordsOf(text: string): readonly string[] {
  return text.trim().split(/\s+/)
}

const ABSENT = new Map<string, CommandShape>()
for (const name of wordsOf(COMMANDS))
  ABSENT.set(name, { isSubcommand: false, hasSubcommands: Object.hasOwn(SUBCOMMANDS, name) })
for (const [name, subcommands] of Object.entries(SUBCOMMANDS))
  for (const word of wordsOf(subcommands))
    ABSENT.set(`${name}|${word}`, { isSubcommand: true, hasSubcommands: false })

/** @param name in any case; subcommands as `module|list` */
export function absentCommand(name: string): CommandShape | null {
  if (OF_MODULES.test(name)) return { isSubcommand: false, hasSubcommands: false }
  return ABSENT.get(name.toLowerCase()) ?? null
}

/** Whether all commands of a category such as `@json` are absent. */
export function isAbsentCategory(name: string): boolean {
  return CATEGORIES.test(name)
}
