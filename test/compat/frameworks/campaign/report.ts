// The outcome of a campaign as text.

import Table from 'cli-table3'
import type { Outcome } from './campaign.ts'
import { violations } from './verdict.ts'

const HEAD = [
  ...['', 'acknowledged', 'lost', 'not run,\nstill stored'],
  ...['ran again', 'of these\nin doubt', 'two\nowners', 'worker\nrestarts'],
  'pause after a kill\nmedian / longest',
]

export function tableOf({ faults, rows, checksums }: Outcome): string {
  const table = new Table({ head: HEAD, style: { head: [], border: [], compact: true } })
  for (const { name, restarts, verdict } of rows) {
    const { lost, waiting, repeated, repeatedInDoubt, holds, pausesMs } = verdict
    const counts = [lost, waiting, repeated, repeatedInDoubt].map(jobs => jobs.length)
    const pauses = [pausesMs[pausesMs.length >> 1], pausesMs.at(-1)]
    table.push([
      name,
      ...(holds > 0
        ? [holds, ...counts.map(() => ''), verdict.doubleHolds]
        : [verdict.acknowledged, ...counts, '']),
      restarts,
      `${pauses.map((ms = 0) => (ms / 1000).toFixed(1)).join(' / ')} s`,
    ])
  }
  const kinds = [...Map.groupBy(faults, ({ kind }) => kind)]
  return [
    table.toString(),
    `faults: ${kinds.map(([kind, { length }]) => `${length} × ${kind}`).join(', ')}`,
    `checksums: ${checksums.map(checksum => checksum.slice(-8)).join(', ')}`,
  ].join('\n')
}

/** Empty: the campaign is passed. */
export function violationsOf({ rows, checksums }: Outcome): string[] {
  return [
    ...rows.flatMap(({ name, verdict }) => violations(verdict).map(text => `${name}: ${text}`)),
    ...(new Set(checksums).size === 1 ? [] : ['the checksums of the servers differ']),
  ]
}
