// `slotcast join`: one more node beside those of `npm start`, until Ctrl-C.
//
// Node n4 gets the ports and files that `npm start -- --nodes 4` would give it. A node that has joined before and does
// not run is started again before a new one is made.

import { createSocket, type Socket } from 'node:dgram'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { OperationalError } from '../../base/errors.ts'
import { EXIT_REMOVED, type Roster } from '../../base/roster.ts'
import { textOfFlag } from '../../config/command-line.ts'
import {
  type Environment,
  formatAddress,
  type NodeConfig,
  readConfig,
} from '../../config/config.ts'
import { readConfigFile } from '../../config/files.ts'
import { allocatorFor, flagsFor, machineMemory } from '../../config/memory-plan.ts'
import { environmentName } from '../../config/table.ts'
import { parseAddress } from '../../config/values.ts'
import { AdminServiceService } from '../../gen/slotcast/v1/admin_service.ts'
import { makeDirectories, NodeDisk } from '../../storage/node-disk.ts'
import { readBelonging } from '../../storage/roster-file.ts'
import { onceRunnerIsGone } from '../../system/runner.ts'
import { type AccessFlags, accessOf } from '../access-flags.ts'
import { AnyNode } from '../ctl/any-node.ts'
import { asOperational, connectAs } from '../ctl/calls.ts'
import { commonEnvironment, LISTENER_NAMES, LOCAL_NODES_MAX } from './local-cluster.ts'
import { LocalMember } from './local-member.ts'
import { STOP_MS, say, startNodeProcess } from './node-process.ts'
import { Readiness } from './readiness.ts'
import { checkPorts } from './start-checks.ts'

export type JoinFlags = AccessFlags & {
  readonly address: string
  readonly dataDir?: string
  /** The name to run as, also if that member has lost its directory. */
  readonly node?: string
}

type Place = {
  readonly config: NodeConfig
  readonly files: readonly string[]
  readonly log: string
  /** The node has joined before. */
  readonly isMember: boolean
  readonly claim: Socket
}

const BOOTSTRAP_MS = 30_000
const LOOK_MS = 100

/** Resolves when the node was stopped or removed. @throws OperationalError when it cannot join, or fails */
export async function joinLocally(given: JoinFlags): Promise<void> {
  // SLOTCAST_ADDRESS may name several nodes for `ctl`.
  const flags = {
    ...given,
    address: textOfFlag('--address', given.address).split(',', 1)[0]?.trim() as string,
  }
  process.stdout.on('error', () => {})
  const address = parseAddress(flags.address)
  if (address instanceof Error) throw new OperationalError('CONFIG', `--address ${address.message}`)
  const member = LocalMember.find(address, flags.dataDir ?? './data')
  const environment = commonEnvironment(process.env)
  const place = await findPlace(member, flags.dataDir ?? member.directory, environment, flags.node)
  try {
    const { node, cluster } = place.config
    if (!place.isMember && !node.join?.token && cluster.joinToken === undefined)
      environment[environmentName('node.join_token')] = await createToken(member, flags)
    await run(place, environment)
  } finally {
    place.claim.close()
  }
}

async function rosterOf(member: LocalMember): Promise<Roster> {
  if (member.config.cluster.mode === 'standalone')
    throw new OperationalError(
      'CONFIG',
      'no node can join a standalone node: start with `slotcast dev --nodes 1 --cluster` and a new --data-dir',
    )
  for (let waited = 0; waited < BOOTSTRAP_MS; waited += LOOK_MS) {
    const { roster } = member
    if (roster !== null) return roster
    await sleep(LOOK_MS)
  }
  throw new OperationalError(
    'PEER',
    `${member.config.node.name} is not in a cluster yet: its /readyz says why`,
  )
}

/** Takes the first number whose ports are free, and writes its configuration. */
async function findPlace(
  member: LocalMember,
  directory: string,
  environment: Environment,
  wanted: string | undefined,
): Promise<Place> {
  const { founders, removed, nodes } = await rosterOf(member)
  const common = member.files.slice(0, -1).map(file => readConfigFile(file, environment))
  for (let number = 1; number <= LOCAL_NODES_MAX; number += 1) {
    if (founders.includes(number) || removed.includes(number)) continue
    if (wanted !== undefined && wanted !== `n${number}`) continue
    const dataDir = join(directory, `n${number}`)
    const { identity } = readBelonging(new NodeDisk(), dataDir)
    const isOwn =
      wanted !== undefined || (identity === null && existsSync(join(dataDir, 'joining')))
    // The number is that of a node with its data elsewhere, or the directory is that of another cluster.
    if (!isOwn && identity?.incarnation !== nodes.find(({ id }) => id === number)?.incarnation)
      continue
    const own = { file: `${dataDir}.yaml`, text: member.textFor(number, dataDir) }
    const { config } = readConfig([...common, own], environment)
    const claim = await claimPorts(config)
    if (claim === null) continue
    try {
      makeDirectories(directory)
      // It may have secrets of the member's file.
      writeFileSync(own.file, own.text, { mode: 0o600 })
    } catch (error) {
      throw new OperationalError('CONFIG', (error as Error).message, error)
    }
    const files = [...common, own].map(({ file }) => file)
    return { config, files, log: `${dataDir}.log`, isMember: identity !== null, claim }
  }
  throw new OperationalError(
    'PORT',
    wanted !== undefined
      ? `--node needs a name such as n4 that has free ports, and is neither removed nor one of the first nodes, not "${wanted}"`
      : `no number up to n${LOCAL_NODES_MAX} is unused and has free ports`,
  )
}

/** @returns null: a port is in use, or another `slotcast join` is about to use it */
async function claimPorts(config: NodeConfig): Promise<Socket | null> {
  // The UDP port with the number of the RESP port is the lock: the system frees it however this process ends.
  const claim = createSocket('udp4').unref()
  try {
    await new Promise<void>((resolve, reject) => {
      claim.on('error', reject)
      claim.bind(config.node.resp.listen.port, '127.0.0.1', resolve)
    })
    await checkPorts(config)
    return claim
  } catch {
    claim.close()
    return null
  }
}

async function createToken({ config }: LocalMember, flags: JoinFlags): Promise<string> {
  // That of `npm start -- --tls` signs nodes and clients.
  const cacert = config.node.tls?.paths.ca
  await connectAs(accessOf(cacert ? { cacert, ...flags } : flags), [flags.address])
  try {
    const cluster = await AnyNode.at(flags.address)
    return (await cluster.request(AdminServiceService.createToken, { uses: 1, ttl: undefined }))
      .token
  } catch (error) {
    const advice = 'SLOTCAST_PASSWORD logs in, and SLOTCAST_NODE_JOIN_TOKEN gives a token'
    throw new OperationalError(
      'PEER',
      `no token: ${asOperational(flags.address, error).message} (${advice})`,
      error,
    )
  }
}

function run({ config, files, log, isMember }: Place, environment: Environment): Promise<void> {
  const { node, cluster } = config
  const addresses = LISTENER_NAMES.map(
    listener =>
      `${listener === 'admin' ? 'http' : listener} ${formatAddress(node[listener].advertise)}`,
  )
  const readiness = new Readiness([node.name], say, () => {
    say(`joined as ${node.name}${isMember ? ' again' : ''}  ${addresses.join('  ')}  log ${log}`)
    say(
      `Ctrl-C stops it. To remove it permanently: slotcast ctl drain ${node.name}, then slotcast ctl remove ${node.name}`,
    )
  })
  const memory = node.memoryBytes ?? machineMemory()
  const flags = flagsFor(memory, cluster.limits.memoryBytesMax)
  return new Promise((resolve, reject) => {
    let isStopping = false
    const child = startNodeProcess(
      {
        name: node.name,
        flags,
        files,
        log,
        environment: { ...allocatorFor(memory), ...environment },
      },
      waitsFor => readiness.onReport(node.name, waitsFor),
      ({ code, how }) => {
        readiness.end()
        const isRemoved = code === EXIT_REMOVED && readiness.wasReached
        if (isRemoved)
          say(`${node.name} was removed from the cluster; ${node.dataDir} can be deleted`)
        if (isStopping || isRemoved || code === 0) resolve()
        else reject(new OperationalError('PEER', how))
      },
    )
    const stop = (): void => {
      isStopping = true
      child.kill('SIGTERM')
      setTimeout(() => child.kill('SIGKILL'), STOP_MS).unref()
    }
    for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(event, stop)
    onceRunnerIsGone(stop)
    readiness.begin()
  })
}
