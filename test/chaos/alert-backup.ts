// The causes of the alerts of backups, for alerts.test.ts.

import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Catalog } from '../../src/backup/store/catalog.ts'
import { DirectoryStore } from '../../src/objects/directory-store.ts'
import { SlotcastProcess } from '../integration/slotcast-process.ts'
import { metricsFaults } from '../support/metrics-rules.ts'
import { documentedMetrics } from '../support/monitoring-files.ts'
import type { Story } from './alert-story.ts'
import { Connection } from './connection.ts'
import { PATIENCE_MS } from './prometheus.ts'

const MiB = 1024 * 1024
const HOUR_MS = 60 * 60_000

/** Pins count in segments, here of 4 MiB. Two and three of them are above half of this limit, and below it. */
export const BACKUP_SETTINGS = { pin_bytes: 15 * MiB, age_ms_max: HOUR_MS }

/** An agent has last called two hours ago, and the log has grown since. */
export async function loseAgent(story: Story): Promise<void> {
  await story.begin('BackupOverdue', 'BackupPinsHigh')
  await story.tell(1, 'SLOTCAST', 'BACKUP', 'PIN', 'lost', `${Date.now() - 2 * HOUR_MS}`, '1', '0')
  for (let i = 0; i < 9; i += 1) await story.ask('pinned', 'SET', 'pinned', 'x'.repeat(MiB))
  await story.ask('pinned', 'DEL', 'pinned')
  // The node refuses this and takes a snapshot, after which only the pin keeps the log.
  const connection = await Connection.open(story.cluster.respPort(1))
  await connection
    .ask(['SLOTCAST', 'BACKUP', 'BASE', 1, 1], PATIENCE_MS)
    .finally(() => connection.close())
}

/** After `loseAgent`, a new agent finds a damaged store. @param metrics where Prometheus looks for it */
export async function troubledBackup(story: Story, metrics: string): Promise<void> {
  const store = join(story.cluster.directory, 'backup')
  const backup = (...args: string[]): SlotcastProcess =>
    new SlotcastProcess(['backup', ...args, store, '--address', story.cluster.grpcAddress(1)])
  await story.fires('BackupOverdue')
  await story.fires('BackupPinsHigh')
  await story.begin('BackupGap', 'BackupDamaged', 'BackupUnverified')
  await backup('now').line(/can restore/)
  await damage(store)
  const agent = backup('run', '--every', '1h', '--verify-every', '7d', '--metrics', metrics)
  try {
    for (const name of ['BackupGap', 'BackupDamaged', 'BackupUnverified']) await story.fires(name)
    // The dashboard needs two samples.
    await story.prometheus.awaitData('rate(slotcast_backup_uploaded_bytes_total[1m])')
    const text = await (await fetch(`http://${metrics}/metrics`)).text()
    assert.deepEqual(metricsFaults(text), [])
    assert.deepEqual(text.match(/(?<=^# TYPE )\w+/gm)?.toSorted(), documentedMetrics('agent'))
  } finally {
    agent.child.kill()
    await agent.ended
  }
}

/** Empties its points, and notes that a verification has found that three days ago. */
async function damage(store: string): Promise<void> {
  const catalog = await Catalog.of(new DirectoryStore(store), null)
  const points = join(store, catalog.cluster, 'points')
  for (const name of readdirSync(points)) writeFileSync(join(points, name), '')
  await catalog.noteVerification({ time: Date.now() - 72 * HOUR_MS, isOk: false })
}
