// SLOTCAST: the commands that operate the cluster (docs/scaling.md). Any node answers them.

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
import { collected } from '../queue-monitor/collector.ts'
import { FINDINGS_REPORT } from '../queue-monitor/findings-report.ts'
import { GROUPS_REPORT } from '../queue-monitor/groups-report.ts'
import { HISTORY_REPORT } from '../queue-monitor/history-report.ts'
import { OVERVIEW_REPORT } from '../queue-monitor/overview-report.ts'
import { QUEUES_REPORT } from '../queue-monitor/queues-report.ts'
import { container } from './define.ts'

const RUNS = {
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
  token: onlyInCluster(createToken),
  activate: onlyInCluster(setNodeState('active')),
  maintenance: onlyInCluster(setNodeState('maintenance')),
  drain: onlyInCluster(setNodeState('draining')),
  remove: onlyInCluster(removeNode),
  transfer: onlyInCluster(transferLeader),
  'move-slots': onlyWithSlots(moveSlots),
  cancel: onlyWithSlots(cancelRequest),
  rebalance: onlyWithSlots(setBalance),
  set: onlyInCluster(setSettings),
  // A standalone node has a level too.
  upgrade: onAnyNode(setUpgrade),
}

/** In a pipeline each waits for the commands before it, so changes keep their order. */
export const SLOTCAST_COMMAND = container(
  'slotcast',
  Object.fromEntries(Object.entries(RUNS).map(([word, run]) => [word, { run, barrier: true }])),
)
