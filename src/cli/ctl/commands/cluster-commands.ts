// The commands of `slotcast ctl` for the settings and the level of a cluster.

import { versionsText } from '../../../base/level.ts'
import { bytesText } from '../../../base/readable.ts'
import {
  type AdminServiceGetUpgradeResponse,
  AdminServiceService as admin,
} from '../../../gen/slotcast/v1/admin_service.ts'
import { ClusterSettings } from '../../../gen/slotcast/v1/operations.ts'
import { AnyNode } from '../any-node.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { refuse, show } from '../output/output.ts'
import { durationText, parseBoolean, parseBytes, parseCount, parseDuration } from '../values.ts'
import { watch, workLeft } from '../watch.ts'

export const CLUSTER_COMMANDS: Readonly<Record<string, ControlCommand>> = { set, upgrade }

function parseSetting(name: string, value: string): Partial<ClusterSettings> {
  switch (name) {
    case 'replicas':
      return { replicas: parseCount(name, value) }
    case 'copy-rate':
      return { copyRate: parseBytes(name, value) }
    case 'replace-after':
      return { replaceAfter: parseDuration(name, value) }
    case 'auto-balance':
      return { autoBalance: parseBoolean(name, value) }
    default:
      return refuse(`"${name}" is not one of replicas, copy-rate, replace-after, auto-balance`)
  }
}

async function set(flags: ControlFlags, [name, value = '']: string[]): Promise<void> {
  if (name === undefined) return showSettings(flags)
  const settings = { replaceAfter: undefined, ...parseSetting(name, value) }
  const cluster = await AnyNode.at(flags.address)
  const response = await cluster.request(admin.setCluster, { settings })
  const done = `${name} is ${value}`
  if (name === 'replicas') await watch(cluster, flags, { response, left: workLeft, done })
  else show(flags, response, () => done)
}

async function showSettings(flags: ControlFlags): Promise<void> {
  const cluster = await AnyNode.at(flags.address)
  const { settings = ClusterSettings.create() } = await cluster.request(admin.getCluster, {})
  show(flags, settings, () =>
    [
      `replicas       ${settings.replicas}`,
      `copy-rate      ${bytesText(settings.copyRate ?? 0n)}/s`,
      `replace-after  ${durationText(settings.replaceAfter)}`,
      `auto-balance   ${settings.autoBalance ? 'on' : 'off'}`,
    ].join('\n'),
  )
}

async function upgrade(flags: ControlFlags): Promise<void> {
  const [action, other] = (['hold', 'release', 'apply'] as const).filter(name => flags[name])
  if (other !== undefined) refuse(`--${action} and --${other} cannot be combined`)
  const cluster = await AnyNode.at(flags.address)
  if (action !== undefined) await cluster.request(admin.setUpgrade, { action })
  const state = await cluster.request(admin.getUpgrade, {})
  const { nodes } = await cluster.request(admin.listNodes, {})
  const builds = nodes.map(
    ({ nodeId, minLevel: min, maxLevel: max }) =>
      `  ${nodeId}: ${max === 0 ? 'unknown' : versionsText({ min, max })}`,
  )
  show(flags, { ...state, nodes }, () =>
    [
      `The cluster version is ${state.level}${state.held ? ', and it is held' : ''}. Its nodes support:`,
      ...builds,
      outlook(state),
    ].join('\n'),
  )
}

function outlook({ level, held, next, awaitedNodeIds }: AdminServiceGetUpgradeResponse): string {
  if (next === '') return 'The node that answered supports no newer version.'
  const brings = `New in version ${level + 1}: ${next}.`
  if (awaitedNodeIds.length > 0)
    return `${brings} First run a build that supports it on ${awaitedNodeIds.join(', ')}.`
  return `${brings} ${held ? '' : 'The cluster will upgrade automatically. '}\`slotcast ctl upgrade --apply\` upgrades it now, which cannot be undone.`
}
