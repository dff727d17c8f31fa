// `slotcast recover`: its arguments and flags.

import { type Command, InvalidArgumentError } from 'commander'
import { ALL_EXTENTS, EXTENT_NAME } from '../base/extent.ts'
import { pathOfFlag } from '../config/command-line.ts'
import type { ApplyFlags } from './recover.ts'
import type { SkippedEntry } from './survey.ts'

const DIRECTORIES = 'all remaining data directories of the stopped nodes, or copies of them'

function parseEntry(text: string): SkippedEntry {
  const [, shard, index] = /^(\d{1,9})\/(\d{1,15})$/.exec(text.trim()) ?? []
  if (shard === undefined) {
    throw new InvalidArgumentError('It must be SHARD/INDEX, as in the last log line of the node.')
  }
  return { shard: Number(shard), index: Number(index) }
}

function addExtent(text: string, earlier: readonly string[] = []): string[] {
  if (text !== ALL_EXTENTS && !EXTENT_NAME.test(text.trim()))
    throw new InvalidArgumentError(
      'It must be the name of an extent, as `recover plan` shows it, or `all`.',
    )
  return [...earlier, text.trim()]
}

function directoriesOf(paths: readonly string[]): string[] {
  return paths.map(path => pathOfFlag('the directory', path))
}

function say(text: string): void {
  process.stdout.write(`${text}\n`)
}

export function addRecoverCommand(program: Command): void {
  const recover = program
    .command('recover')
    .description('recover a cluster that cannot start by itself (docs/recovery.md)')
  recover
    .command('plan')
    .description(
      'show what is left of each shard without changing it; exit code 10 if a majority or an extent is lost',
    )
    .argument('<dir...>', DIRECTORIES)
    .action(async (paths: string[]) => {
      const { plan } = await import('./recover.ts')
      process.exitCode = await plan(directoriesOf(paths), say)
    })
  recover
    .command('apply')
    .description('make a new data directory for every node from the best copy of each shard')
    .argument('<dir...>', DIRECTORIES)
    .requiredOption('--out <dir>', 'where the new directories go; it must not exist', text =>
      pathOfFlag('--out', text),
    )
    .option(
      '--accept-loss',
      'continue without the acknowledged writes that only the lost copies had',
    )
    .option('--skip <shard/index>', 'skip a log entry that no node can apply', parseEntry)
    .option(
      '--forget-extent <name>',
      'drop the entries of an extent that has no intact copy; may be repeated, or be `all`',
      addExtent,
    )
    .option(
      '--forget-users',
      'remove all users and passwords; only local clients are served until you set a password',
    )
    .action(async (paths: string[], flags: ApplyFlags) => {
      const { apply } = await import('./recover.ts')
      await apply(directoriesOf(paths), flags, say)
    })
}
