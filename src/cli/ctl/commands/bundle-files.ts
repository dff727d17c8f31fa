// The files of a bundle for a bug report. They have no secrets and no payloads: nodes log and report none, except in
// the slow log, of which only the names of commands are kept.

import { listOf, numberOf, textOf, type Value } from '../../../api/value.ts'
import { VERSION } from '../../../base/version.ts'
import { addressOf } from '../../../client/routes/slot-cache.ts'
import { AdminServiceService as admin } from '../../../gen/slotcast/v1/admin_service.ts'
import type { Topology } from '../../../gen/slotcast/v1/topology.ts'
import { STATUS } from '../../../grpc/grpc-status.ts'
import type { AnyNode } from '../any-node.ts'
import { askTopology, CALL_MS, call, codeOf, executeAt, type Method, reasonOf } from '../calls.ts'
import { PROBE_MS } from '../connection.ts'
import { toJson } from '../output/output.ts'
import { replyValue } from '../runner.ts'

const FINDINGS_MAX = 1_000

type Part = {
  /** As SLOTCAST DIAGNOSE names it. */
  readonly name: string
  readonly file: string
  /** Asks the node itself. Absent: SLOTCAST DIAGNOSE. Older builds have these commands too. */
  readonly command?: readonly string[]
  readonly text?: (value: Value) => string
}

const PARTS: readonly Part[] = [
  { name: 'log', file: 'log.jsonl' },
  { name: 'config', file: 'config.json' },
  { name: 'metrics', file: 'metrics.txt' },
  { name: 'info', file: 'info.txt', command: ['INFO', 'everything'] },
  { name: 'slowlog', file: 'slowlog.json', command: ['SLOWLOG', 'GET', '128'], text: slowLogText },
]

type Collected = {
  /** The text of each, by its path. */
  readonly files: ReadonlyMap<string, string>
  /** A line for what could not be fetched, with the reason. */
  readonly missing: readonly string[]
}

/** Asks once for each file, and never fails. */
export async function collect({ map, address }: AnyNode): Promise<Collected> {
  const files = new Map([['topology.json', `${toJson(map)}\n`]])
  const failures: { readonly path: string; readonly reason: string }[] = []
  const add = (path: string, fetch: Promise<string>): Promise<unknown> =>
    fetch.then(
      text => files.set(path, text),
      (error: unknown) => {
        const isOld = codeOf(error) === STATUS.UNIMPLEMENTED
        failures.push({ path, reason: isOld ? 'the build is too old for it' : reasonOf(error) })
      },
    )
  const report = <Q>(path: string, method: Method<Q, unknown>, request: NoInfer<Q>) =>
    add(
      path,
      call(address, method, request, CALL_MS).then(response => `${toJson(response)}\n`),
    )
  // A node that is in no cluster yet is not in its own map.
  const names = [...new Set([map.nodeId, ...map.nodes.map(({ nodeId }) => nodeId)])]
  const folderOf = (node: string): string => `nodes/${node.replace(/\W/g, '_') || 'unnamed'}`
  await Promise.all([
    report('health.json', admin.getHealth, {}),
    report('findings.json', admin.listFindings, { count: FINDINGS_MAX }),
    report('overview.json', admin.getOverview, {}),
    report('nodes.json', admin.listNodes, {}),
    report('shards.json', admin.listShards, {}),
    report('moves.json', admin.listMoves, {}),
    report('settings.json', admin.getCluster, {}),
    report('level.json', admin.getUpgrade, {}),
    ...names.flatMap(node =>
      PARTS.map(part =>
        add(
          `${folderOf(node)}/${part.file}`,
          fetchPart(map, address, node, part).then(part.text ?? textOf),
        ),
      ),
    ),
  ])
  const versionOf = (node: string) =>
    /^slotcast_version:(\S+)/m.exec(files.get(`${folderOf(node)}/info.txt`) ?? '')?.[1] ?? null
  const nodes = Object.fromEntries(names.map(node => [node, versionOf(node)]))
  files.set(
    'versions.json',
    `${toJson({ time: new Date(), ctl: VERSION, nodejs: process.version, askedNode: map.nodeId, nodes })}\n`,
  )
  const missing = failures.map(({ path, reason }) => `${path}: ${reason}`).sort()
  files.set('missing.txt', missing.map(line => `${line}\n`).join(''))
  return { files: new Map([...files].sort(([a], [b]) => (a < b ? -1 : 1))), missing }
}

/** Through the node at `address`, or else from `node` itself, which may be cut off from the others. */
async function fetchPart(map: Topology, address: string, node: string, part: Part): Promise<Value> {
  const diagnose = ['SLOTCAST', 'DIAGNOSE', part.name]
  const ask = async (at: string, args: readonly string[]) => replyValue(await executeAt(at, args))
  if (node === map.nodeId) return ask(address, part.command ?? diagnose)
  try {
    return await ask(address, [...diagnose, node])
  } catch {
    const own = addressOf(map.nodes.find(({ nodeId }) => nodeId === node)?.grpc)
    const { nodeId, clusterId } = await askTopology(own, PROBE_MS)
    // Seen through a tunnel, the address may be that of another node. One that has lost its data knows no cluster.
    if (nodeId !== node || (clusterId !== '' && clusterId !== map.clusterId))
      throw new Error(`another node answers at ${own}`)
    return ask(own, part.command ?? diagnose)
  }
}

function slowLogText(entries: Value): string {
  const kept = listOf(entries)
    .map(listOf)
    .map(([id, at, micros, args, client]) => ({
      id,
      time: new Date(numberOf(at) * 1000),
      micros,
      command: textOf(listOf(args)[0]),
      client: textOf(client),
    }))
  return `${toJson(kept)}\n`
}
