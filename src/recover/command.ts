// `slotcast recover`: its arguments and flags.

import { type Command, InvalidArgumentError } from 'commander'
import type { ApplyFlags } from './recover.ts'
import type { SkippedEntry } from './survey.ts'

const DIRECTORIES = 'data directories of stopped nodes, or copies of them: all that are left'

function parseEntry(text: string): SkippedEntry {
  const [, shard, index] = /^(\d{1,9})\/(\d{1,15})$/.exec(text) ?? []
  if (shard === undefined) {
    throw new InvalidArgumentError('SHARD/INDEX is needed, as the last line of the node says it.')
  }
  return { shard: Number(shard), index: Number(index) }
}

function say(text: string): void {
  process.stdout.write(`${text}\n`)
}

export function addRecoverCommand(program: Command): void {
  const recover = program
    .command('recover')
    .description('make a cluster start again that cannot by itself: docs/recovery.md')
  recover
    .command('plan')
    .description(
      'say what is left of each shard, changing nothing; exit code 10 when a majority is lost',
    )
    .argument('<dir...>', DIRECTORIES)
    .action(async (paths: string[]) => {
      const { plan } = await import('./recover.ts')
      process.exitCode = await plan(paths, say)
    })
  recover
    .command('apply')
    .description('make a new data directory for every node from the best copy of each shard')
    .argument('<dir...>', DIRECTORIES)
    .requiredOption('--out <dir>', 'where the new directories go; it must not exist')
    .option('--accept-loss', 'go on without acknowledged writes that only lost copies had')
    .option(
      '--skip <shard/index>',
      'pass over an entry of the log that no node can apply',
      parseEntry,
    )
    .option(
      '--forget-users',
      'remove all users and passwords: then only clients on the machines of the nodes are served, until you set a password',
    )
    .action(async (paths: string[], flags: ApplyFlags) => {
      const { apply } = await import('./recover.ts')
      await apply(paths, flags, say)
    })
}
