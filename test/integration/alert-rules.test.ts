// The alert rules with their real durations, on series that promtool makes up. test/chaos/alerts.test.ts provokes them.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { stringify } from 'yaml'
import { lacks, MONITORING, rules } from '../shared/monitoring-files.ts'

const needsPromtool = { skip: lacks('promtool') }
const ALERTS = join(MONITORING, 'alerts.yaml')

function promtool(...args: string[]): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' })
  assert.equal(status, 0, stdout + stderr)
}

test('promtool accepts the rules and the configuration', needsPromtool, () => {
  promtool('check', 'rules', '--lint-fatal', ALERTS)
  promtool('check', 'config', '--syntax-only', join(MONITORING, 'prometheus.yaml'))
})

test('each alert says how bad it is and what to do, and has its section in the docs', () => {
  const page = readFileSync(join(MONITORING, '../../docs/monitoring.md'), 'utf8')
  const sections = [...page.matchAll(/^### (Slotcast\w+)$/gm)].map(([, name]) => name)
  assert.deepEqual(
    sections,
    rules.map(({ alert }) => alert),
  )
  for (const { alert, labels, annotations } of rules) {
    assert.match(labels.severity, /^(warning|critical)$/)
    assert.ok(annotations.summary.length > 0 && annotations.action.length > 0, alert)
    assert.equal(annotations.runbook, `docs/monitoring.md#${alert.toLowerCase()}`)
  }
})

const GROUP = 'stream="s", group="g"'

/** The series that only a leader reports, with their value at sample `i`, and the alert that they cause. */
const OF_LEADERS: Readonly<Record<string, readonly (readonly [string, (i: number) => number])[]>> =
  {
    SlotcastShardShortOfReplicas: [
      ['slotcast_shard_replicas{shard="1"', () => 3],
      ['slotcast_shard_replicas_in_sync{shard="1"', () => 2],
    ],
    SlotcastFollowerBehind: [
      ['slotcast_shard_follower_lag_entries{shard="1", peer="n3"', () => 5_000],
    ],
    SlotcastGroupStuck: [[`slotcast_group_stuck{${GROUP}`, () => 1]],
    SlotcastGroupLagGrows: [[`slotcast_group_lag{${GROUP}`, i => 2_000 + 10 * i]],
    SlotcastDeadLetters: [[`slotcast_group_dead{${GROUP}`, () => 1]],
  }

test('alerts hold through an election of a minute, and end after their cause', needsPromtool, t => {
  // Four samples a minute. Node a leads for 20 minutes, nobody for one, and node b for 19.
  const values = (from: number, to: number, at: (i: number) => number): string =>
    Array.from({ length: to + 1 }, (_, i) => (i < from ? '_' : i < to ? at(i) : 'stale')).join(' ')
  const tests = Object.entries(OF_LEADERS).map(([alert, series]) => ({
    name: alert,
    interval: '15s',
    input_series: [
      { series: 'slotcast_peer_up{peer="n3"}', values: '1x200' },
      ...series.flatMap(([name, at]) => [
        { series: `${name}, instance="a"}`, values: values(0, 80, at) },
        { series: `${name}, instance="b"}`, values: values(84, 160, at) },
      ]),
    ],
    promql_expr_test: ['19m', '20m30s', '21m30s', '23m', '25m', '39m', '43m'].map(at => ({
      expr: `count(ALERTS{alertname="${alert}", alertstate="firing"})`,
      eval_time: at,
      exp_samples: at === '43m' ? [] : [{ labels: '{}', value: 1 }],
    })),
  }))
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-rules-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'tests.yaml')
  writeFileSync(file, stringify({ rule_files: [ALERTS], evaluation_interval: '15s', tests }))
  promtool('test', 'rules', file)
})
