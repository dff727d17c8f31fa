// SLOTCAST: the commands that operate the cluster (docs/scaling.md). Any node answers them.

import { type BackupContext, runBackup } from '../admin/backup.ts'
import {
  createToken,
  removeNode,
  setBalance,
  setNodeState,
  setSettings,
  setUpgrade,
  transferLeader,
} from '../admin/changes.ts'
import { diagnose } from '../admin/diagnose.ts'
import { showHealth } from '../admin/health.ts'
import { type LoadContext, runLoad, shardOfPut } from '../admin/load.ts'
import { onAnyNode, onlyInCluster, onlyWithSlots } from '../admin/operation.ts'
import {
  canStop,
  listNodes,
  listShards,
  listSlots,
  showLevel,
  showSettings,
} from '../admin/reports.ts'
import { cancelRequest, moveSlots } from '../admin/slot-requests.ts'
import { listMoves, planBalance } from '../admin/work.ts'
import { runExport } from '../export/export-command.ts'
import type { ExportContext } from '../export/node-export.ts'
import { READS_ALL_KEYS } from '../node-command.ts'
import { type CollectorContext, collected } from '../queue-monitor/collector.ts'
import { FINDINGS_REPORT } from '../queue-monitor/findings-report.ts'
import { GROUPS_REPORT } from '../queue-monitor/groups-report.ts'
import { HISTORY_REPORT } from '../queue-monitor/history-report.ts'
import { OVERVIEW_REPORT } from '../queue-monitor/overview-report.ts'
import { QUEUES_REPORT } from '../queue-monitor/queues-report.ts'
import { type Behaviours, container, traitsOf } from './define.ts'

type Context = CollectorContext & LoadContext & ExportContext & BackupContext

const SUBCOMMANDS: Behaviours<Context> = {
  health: onAnyNode(showHealth),
  nodes: onAnyNode(listNodes),
  shards: onAnyNode(listShards),
  slots: onAnyNode(listSlots),
  moves: onAnyNode(listMoves),
  'can-stop': onAnyNode(canStop),
  plan: onAnyNode(planBalance),
  settings: onAnyNode(showSettings),
  level: onAnyNode(showLevel),
  queues: collected(QUEUES_REPORT),
  groups: collected(GROUPS_REPORT),
  findings: collected(FINDINGS_REPORT),
  overview: collected(OVERVIEW_REPORT),
  history: collected(HISTORY_REPORT),
  diagnose,
  backup: { keyPatterns: READS_ALL_KEYS, run: runBackup },
  export: { keyPatterns: READS_ALL_KEYS, run: runExport },
  token: { auditedFrom: 2, run: onlyInCluster(createToken) },
  activate: { auditedFrom: 3, run: onlyInCluster(setNodeState('active')) },
  maintenance: { auditedFrom: 3, run: onlyInCluster(setNodeState('maintenance')) },
  drain: { auditedFrom: 3, run: onlyInCluster(setNodeState('draining')) },
  remove: { auditedFrom: 3, run: onlyInCluster(removeNode) },
  transfer: { auditedFrom: 4, run: onlyInCluster(transferLeader) },
  'move-slots': { auditedFrom: 4, run: onlyWithSlots(moveSlots) },
  cancel: { auditedFrom: 3, run: onlyWithSlots(cancelRequest) },
  rebalance: { auditedFrom: 2, run: onlyWithSlots(setBalance) },
  set: { auditedFrom: 4, run: onlyInCluster(setSettings) },
  // A standalone node has a level too.
  upgrade: { auditedFrom: 3, run: onAnyNode(setUpgrade) },
  // Several PUTs are in flight at a time.
  load: { barrier: false, run: runLoad, addsTo: shardOfPut },
}

/** In a pipeline each waits for the commands before it, so changes keep their order. */
export const SLOTCAST_COMMAND = container<Context>(
  'slotcast',
  Object.fromEntries(
    Object.entries(SUBCOMMANDS).map(([word, own]) => [word, { barrier: true, ...traitsOf(own) }]),
  ),
)
