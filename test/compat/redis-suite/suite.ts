// One version of Redis' own suite, run over a socket against a standalone node of ours.

import { spawn } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LocalCluster } from '../../chaos/cluster.ts'
import { IS_LONG, type Skip, skipFor } from './skip-list.ts'
import type { Source } from './sources.ts'

const STANDALONE = { enabled: false, shards: 1, replicas_per_shard: 1 }
const INLINE_DISK = `--import=${import.meta.resolve('./inline-disk.ts')}`
/**
 * The suite ends itself when nothing happens for so long, in seconds. One test of unit/other sends 100,000 pairs of a
 * write and a read, which takes a minute on a busy machine.
 */
const SILENCE_MAX = 600
/** Where the suite's own processes begin to look for a free port; several runs may be side by side. */
const PORT_BASE = 19_000
const PORTS_APART = 200

/** Files of the suite: what they ask for is what we have, but for what skipped.txt lists. */
export const UNITS: readonly string[] = [
  'unit/type/stream',
  'unit/type/stream-cgroups',
  'unit/type/list',
  // Stress for the ways in which Redis lays out lists. It takes a minute and a half.
  ...(IS_LONG ? ['unit/type/list-2', 'unit/type/list-3'] : []),
  'unit/type/incr',
  'unit/type/string',
  'unit/type/set',
  'unit/type/zset',
  'unit/type/hash',
  'unit/sort',
  'unit/bitops',
  'unit/expire',
  'unit/multi',
  'unit/keyspace',
  'unit/scan',
  'unit/info-command',
  // Before unit/introspection and unit/scripting, which leave users.
  'unit/acl',
  'unit/acl-v2',
  'unit/auth',
  'unit/introspection',
  'unit/introspection-2',
  'unit/scripting',
  'unit/slowlog',
  'unit/latency-monitor',
  'unit/pause',
  'unit/protocol',
  'unit/quit',
  'unit/other',
]

/** Tags of the suite that are left out as a whole, and why. */
export const TAGS: ReadonlyMap<string, string> = new Map([
  ['needs:repl', 'what replicas of Redis get to read is a stream of their own; here it is the log'],
])

export type Outcome = {
  readonly unit: string
  readonly test: string
  readonly kind: 'ok' | 'err' | 'exception' | 'skip' | 'ignore'
  /** What went wrong. */
  readonly text: string
}

/** Reads what the suite prints, from the first unit to its own summary. */
export function readOutcomes(output: string): readonly Outcome[] {
  const outcomes: Outcome[] = []
  let unit = ''
  let more: string[] | null = null
  const wrong = (kind: 'err' | 'exception', title: string, text: readonly string[]) =>
    outcomes.push({
      unit,
      test: title.replace(/ in tests\/\S+\.tcl$/, ''),
      kind,
      text: text.join('\n').trim(),
    })
  let last: { kind: 'err' | 'exception'; title: string } | null = null
  const end = () => {
    if (last !== null && more !== null) wrong(last.kind, last.title, more)
    last = null
    more = null
  }
  // biome-ignore lint/suspicious/noControlCharactersInRegex: colours are made of them
  for (const line of output.replace(/\x1b\[[0-9;]*m/g, '').split('\n')) {
    // After a timeout the suite ends as if nothing were wrong, without the files that are left.
    const found = /^\[(ok|err|exception|skip|ignore)\]: (.*)$/.exec(
      line.replace('[TIMEOUT]', '[exception]'),
    )
    const begun = /^Testing (unit\/\S+)$/.exec(line)?.[1]
    const isOver = line.trim() === 'The End'
    if (found !== null || begun !== undefined || isOver || /^\[\d+\/\d+ done\]/.test(line)) end()
    if (isOver) break
    if (begun !== undefined) unit = begun
    if (found === null) {
      more?.push(line)
      continue
    }
    const [, kind = '', title = ''] = found
    if (kind === 'err' || kind === 'exception') {
      last = { kind, title }
      more = []
    } else if (kind === 'ok') {
      outcomes.push({ unit, test: title.replace(/ \(\d+ ms\)$/, ''), kind, text: '' })
    } else if (kind === 'skip' || kind === 'ignore') {
      outcomes.push({ unit, test: title, kind, text: '' })
    }
  }
  end()
  return outcomes
}

/** How long each unit took, in seconds, as the suite says. */
function readSeconds(output: string): ReadonlyMap<string, number> {
  const times = output.matchAll(/^ {2}(\d+) seconds - (\S+)$/gm)
  return new Map([...times].map(([, seconds, unit]) => [unit ?? '', Number(seconds)]))
}

export type SuiteRun = {
  readonly outcomes: readonly Outcome[]
  readonly seconds: ReadonlyMap<string, number>
  readonly output: string
}

/**
 * @param units the files to run
 * @param directory takes a copy of the suite, which writes beside itself
 */
export async function runSuite(
  source: Source,
  units: readonly string[],
  number: number,
  skips: readonly Skip[],
  directory: string,
): Promise<SuiteRun> {
  mkdirSync(directory)
  cpSync(join(source.directory, 'tests'), join(directory, 'tests'), { recursive: true })
  for (const unit of units) openToOthers(join(directory, 'tests', `${unit}.tcl`))
  const skipFile = join(directory, 'skipped')
  writeFileSync(skipFile, skips.map(({ pattern }) => `${pattern}\n`).join(''))
  let output = ''
  const options = { nodes: 1, settings: STANDALONE, flags: [INLINE_DISK] }
  await LocalCluster.run(options, async cluster => {
    output = await tclsh(directory, [
      'tests/test_helper.tcl',
      ...['--host', '127.0.0.1', '--port', String(cluster.respPort(1))],
      ...['--baseport', String(PORT_BASE + number * PORTS_APART)],
      ...['--portcount', String(PORTS_APART - 1), '--timeout', String(SILENCE_MAX)],
      '--durable',
      // How values are kept, and the hash of all of them, are Redis' own.
      '--ignore-encoding',
      '--ignore-digest',
      ...['--skipfile', skipFile],
      ...['--tags', [...TAGS.keys()].map(tag => `-${tag}`).join(' ')],
      ...units.flatMap(unit => ['--single', unit]),
    ])
  })
  return { outcomes: readOutcomes(output), seconds: readSeconds(output), output }
}

/** Those of `units` whose file is in no `earlier` source with the same bytes. */
export function unitsNewIn(
  source: Source,
  earlier: readonly Source[],
  units: readonly string[],
): readonly string[] {
  const textOf = ({ directory }: Source, unit: string) =>
    readFileSync(join(directory, 'tests', `${unit}.tcl`), 'latin1')
  return units.filter(unit => earlier.every(other => textOf(other, unit) !== textOf(source, unit)))
}

/**
 * The tests of users are not meant for a server that the suite did not start, because they change its users. Ours is
 * there for them alone, and gets back the one setting that they leave changed. Those that need a file of users, or
 * settings at the start, stay out.
 */
function openToOthers(path: string): void {
  const text = readFileSync(path, 'latin1')
  const opened = text
    .replace(
      /^start_server \{tags \{"(acl|auth) external:skip"\}\} \{/gm,
      'start_server {tags {"$1"}} {\n    r config set acllog-max-len 128',
    )
    // These run in any server with several databases.
    .replace(/(test \{Blocking XREADGROUP: swapped DB.*?)\{external:skip\}/gs, '$1{}')
    // The tests of scripts run twice, the first time with FCALL, which oracle-functions.test.ts covers.
    .replace('foreach is_eval {0 1} {', 'foreach is_eval {1} {')
    // SORT is also tested with 16 and 1,000 elements. The two larger sets of data take 60,000 writes, one at a time.
    .replace(/^ *10000 (lpush|sadd) .*"Big .*"$/gm, line => (IS_LONG ? line : ''))
    // No script can call DEBUG. The tests that do are skipped, and the others of their block shall run.
    .replace(/^ *r debug set-disable-deny-scripts \d$/gm, '')
    // The tests of users leave a user of the same name, with more rights.
    .replace(/test "Script ACL check" \{/, '$&\n        r acl deluser bob')
    // The tests of eviction need no server of their own.
    .replace(/ external:skip("\}\} \{\s+test \{Lua scripts eviction)/, '$1')
    // 7.0 has other words than later versions, and than us.
    .replaceAll('*NOPERM*channels*', '*NOPERM*channel*')
    .replaceAll('*NOPERM*keys*', '*NOPERM*key*')
  if (opened !== text) writeFileSync(path, opened, 'latin1')
}

function tclsh(cwd: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn('tclsh', args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] })
    const parts: Buffer[] = []
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (bytes: Buffer) => parts.push(bytes))
    child.once('error', reject)
    child.once('close', () => resolve(Buffer.concat(parts).toString('latin1')))
  })
}

/** Entries of the list that no test of this run is skipped by. */
export function unusedSkips(skips: readonly Skip[], outcomes: readonly Outcome[]): readonly Skip[] {
  const used = new Set<Skip | null>()
  for (const { kind, test } of outcomes) if (kind === 'skip') used.add(skipFor(skips, test))
  return skips.filter(skip => !skip.mayLack && !used.has(skip))
}
