// The files of cluster/monitoring, parsed.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'

export const MONITORING = join(import.meta.dirname, '../../cluster/monitoring')

export type Rule = {
  readonly alert: string
  readonly expr: string
  readonly for?: string
  readonly labels: { readonly severity: string }
  readonly annotations: Readonly<Record<'summary' | 'action' | 'runbook', string>>
}

type Dashboard = {
  readonly templating: { readonly list: readonly { name: string; query: string }[] }
  readonly panels: readonly { title: string; targets?: readonly { expr: string }[] }[]
}

const read = (name: string): string => readFileSync(join(MONITORING, name), 'utf8')

export const ruleGroups: readonly { name: string; rules: Rule[] }[] = parse(
  read('alerts.yaml'),
).groups
export const rules = ruleGroups.flatMap(group => group.rules)
export const dashboard: Dashboard = JSON.parse(read('dashboard.json'))
export const prometheusConfig = parse(read('prometheus.yaml'))

/** The sorted names in the tables of docs/reference/metrics.md. */
export function documentedMetrics(of: 'node' | 'agent'): string[] {
  const sections = read('../../docs/reference/metrics.md')
    .split(/^## /m)
    .filter(section => section.startsWith('The backup agent') === (of === 'agent'))
  const cells = sections.join('').match(/^\| `(slotcast|process|nodejs)_[^|]+/gm) ?? []
  return (cells.join().match(/(?<=`)(slotcast|process|nodejs)_\w+/g) ?? []).toSorted()
}

/** The reason to skip a test that needs `program`, or false. */
export function lacks(program: 'prometheus' | 'promtool'): string | false {
  return spawnSync(program, ['--version']).error === undefined ? false : `no ${program}`
}
