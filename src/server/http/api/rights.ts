// The commands that each operation needs. The same table refuses a request and fills `may`, so the two agree.
//
// Each command that runs is checked again by the broker. Asking first keeps a change of several commands from
// stopping halfway.

import { OPERATION_IDS, type OperationId, ROUTES } from '../../../api/routes.ts'
import type { Arg } from '../../../api/value.ts'
import type { Commands } from './commands.ts'
import { CommandFault } from './faults.ts'

/** Commands in which `KEY` stands for the key. The other arguments only make up the number of words. */
type Needs = { readonly all: readonly string[] } | { readonly any: readonly string[] }

const all = (...commands: readonly string[]): Needs => ({ all: commands })
/** The response has the parts that the user may see. */
const any = (...commands: readonly string[]): Needs => ({ any: commands })

const QUEUES = 'SLOTCAST QUEUES'
const GROUPS = 'SLOTCAST GROUPS KEY'
const XRANGE = 'XRANGE KEY - +'
const XPENDING = 'XPENDING KEY g'
const SETTINGS = 'XINFO SETTINGS KEY'
const CFGSET = 'XGROUP CFGSET KEY g RESET'
const XNACK = 'XNACK KEY g FAIL IDS 1 0'
const XADD = 'XADD KEY * f v'
const OVERVIEW = any('SLOTCAST FINDINGS', 'SLOTCAST OVERVIEW', 'SLOTCAST HEALTH')

const JOB_NEEDS = {
  getJobQueue: all('XJOB DESCRIBE KEY'),
  configureJobQueue: all('XJOB DESCRIBE KEY', 'XGROUP CREATE KEY g 0', CFGSET, 'XCFGSET KEY PIN'),
  configureTenant: all('XJOB TENANT KEY t {}'),
  deleteJobQueue: all('XJOB PARTITIONS KEY', 'XJOB KEYS KEY 0', 'XJOB DROP KEY END', 'UNLINK KEY'),
  retryDeadJobs: all('XGROUP REDRIVE KEY g'),
  listTenants: all('XJOB TENANTS KEY 0 1'),
  retryMatchingJobs: all('XJOB LIST KEY dead 0 1', 'XJOB RETRY KEY ID j'),
  removeMatchingJobs: all('XJOB LIST KEY dead 0 1', 'XJOB REMOVE KEY ID j'),
  shortenJobIds: all(
    'XJOB PARTITIONS KEY',
    'XJOB SHORTEN KEY 1',
    'XJOB KEYS KEY 0',
    'XJOB EXPIRE KEY 1 j',
  ),
  listJobs: all('XJOB LIST KEY dead 0 1'),
  addJobs: all(XADD),
  getJob: all('XJOB GET KEY ID j'),
  removeJob: all('XJOB REMOVE KEY ID j'),
  waitForJob: all('XJOB WAIT KEY j 1', 'XJOB GET KEY ID j'),
  retryJob: all('XJOB RETRY KEY ID j'),
  signalJob: all('XJOB SIGNAL KEY ID j s 1'),
}

const NEEDS: Readonly<Record<OperationId, Needs>> = {
  getOpenApi: all(),
  getSession: all(),
  getOverview: OVERVIEW,
  watchCluster: OVERVIEW,
  getHistory: all('SLOTCAST HISTORY'),
  listFindings: all('SLOTCAST FINDINGS'),
  listQueues: all(QUEUES),

  getStream: all('XLEN KEY', QUEUES, GROUPS),
  appendEntry: all(XADD),
  deleteStream: all('DEL KEY', 'XLEN KEY'),
  listEntries: all(XRANGE, 'XREVRANGE KEY + -'),
  getEntry: all(XRANGE),
  deleteEntry: all('XDEL KEY 0'),
  trimStream: all('XTRIM KEY MAXLEN 0'),
  tailStream: all('XLEN KEY', 'XREAD STREAMS KEY 0'),

  getGroup: all(XPENDING, GROUPS),
  deleteGroup: all('XGROUP DESTROY KEY g'),
  listPending: all(XPENDING),
  consumeGroup: all('XREADGROUP GROUP g c STREAMS KEY 0', XPENDING),
  ackEntries: all('XACK KEY g 0'),
  claimEntries: all('XCLAIM KEY g c 0 0', XPENDING, SETTINGS),
  releaseEntries: all(XNACK, CFGSET, XPENDING, SETTINGS),
  deadLetterEntries: all(XNACK, CFGSET, XPENDING, SETTINGS),
  listDeadLetters: all(SETTINGS),
  redriveDeadLetters: all('XGROUP REDRIVE KEY g', SETTINGS),
  setPosition: all('XGROUP SETID KEY g 0'),
  setGroupSettings: all(CFGSET),
  deleteConsumer: all('XGROUP DELCONSUMER KEY g c', XNACK, CFGSET, XPENDING, SETTINGS),

  ...JOB_NEEDS,

  getList: all('LRANGE KEY 0 0', QUEUES),
  deleteList: all('DEL KEY', 'LLEN KEY'),

  listChannels: all(
    'PUBSUB CHANNELS',
    'PUBSUB SHARDCHANNELS',
    'PUBSUB NUMSUB',
    'PUBSUB SHARDNUMSUB',
    'PUBSUB NUMPAT',
  ),
  listClients: all('CLIENT LIST'),
  killClient: all('CLIENT KILL ID 1'),
  getSlowLog: all('SLOWLOG GET'),
  resetSlowLog: all('SLOWLOG RESET'),

  getTopology: all('CLUSTER SHARDS'),
  getCluster: any('SLOTCAST NODES', 'SLOTCAST SHARDS', 'SLOTCAST SLOTS', 'SLOTCAST MOVES'),
  transferLeader: all('SLOTCAST TRANSFER 1 n1'),
  canStopNode: all('SLOTCAST CAN-STOP n1'),
  activateNode: all('SLOTCAST ACTIVATE n1'),
  maintainNode: all('SLOTCAST MAINTENANCE n1'),
  drainNode: all('SLOTCAST DRAIN n1'),
  removeNode: all('SLOTCAST REMOVE n1'),
  readmitNode: all('CLUSTER READMIT n1'),
  saveSnapshots: all('BGSAVE'),
  createToken: all('SLOTCAST TOKEN'),
  moveSlots: all('SLOTCAST MOVE-SLOTS 0 1'),
  cancelMove: all('SLOTCAST CANCEL 1'),
  planRebalance: all('SLOTCAST PLAN'),
  rebalance: all('SLOTCAST REBALANCE'),
  setClusterSettings: all('SLOTCAST SET replicas 3'),
  setUpgrade: all('SLOTCAST UPGRADE HOLD'),
}

/** A standalone node refuses them to everybody. */
const ONLY_IN_CLUSTER: ReadonlySet<OperationId> = new Set([
  'transferLeader',
  'activateNode',
  'maintainNode',
  'drainNode',
  'removeNode',
  'readmitNode',
  'createToken',
  'setClusterSettings',
])
/** Only a cluster with slots does them. */
const ONLY_WITH_SLOTS: ReadonlySet<OperationId> = new Set(['moveSlots', 'cancelMove', 'rebalance'])

/** They need cluster version 16. */
const NEED_TABLES: ReadonlySet<OperationId> = new Set([
  'shortenJobIds',
  'configureTenant',
  'listTenants',
  'retryMatchingJobs',
  'removeMatchingJobs',
])

function argsOf(command: string, key: Arg): Arg[] {
  return command.split(' ').map(word => (word === 'KEY' ? key : word))
}

/** A command that the operation needs and the user may not run, or null. */
function lacking(commands: Commands, id: OperationId, key: Arg): Arg[] | null {
  const needs = NEEDS[id]
  const needed = ('all' in needs ? needs.all : needs.any).map(command => argsOf(command, key))
  const refused = needed.filter(args => !commands.allows(args))
  return 'any' in needs && refused.length < needed.length ? null : (refused[0] ?? null)
}

/** A no is noted nowhere. */
export function mayDo(commands: Commands, id: OperationId, key: Arg = ''): boolean {
  const { mode } = commands.broker.self
  if (mode === 'standalone' && ONLY_IN_CLUSTER.has(id)) return false
  if (mode !== 'cluster' && ONLY_WITH_SLOTS.has(id)) return false
  if (id in JOB_NEEDS && !commands.hasJobs) return false
  if (id === 'deleteJobQueue' && !commands.hasPartitions) return false
  if (id === 'retryDeadJobs' && !commands.sharesQueues) return false
  if (NEED_TABLES.has(id) && !commands.hasTables) return false
  return lacking(commands, id, key) === null
}

/** @throws CommandFault if the user lacks a right. ACL LOG notes it once */
export function demandRights(commands: Commands, id: OperationId, key: Arg = ''): void {
  const args = lacking(commands, id, key)
  const { account, address } = commands.caller
  const refusal = args && commands.broker.access.refusal(account, args, `addr=${address}`)
  if (refusal !== null) throw new CommandFault(refusal)
}

/** The operations at or below `path` that the user may do. */
export function mayUnder(commands: Commands, path: string, key?: Arg): OperationId[] {
  return OPERATION_IDS.filter(id => ROUTES[id].path.startsWith(path) && mayDo(commands, id, key))
}

/** Operations that create their key, with the command that does. */
const CREATING: Partial<Record<OperationId, string>> = {
  appendEntry: XADD,
  configureJobQueue: 'XJOB CREATE KEY 1 s',
}

/** The operations without a key that the user may do, and those by which it may create some key. */
export function mayWithoutKey(commands: Commands): OperationId[] {
  const { broker, caller } = commands
  return OPERATION_IDS.filter(id => {
    const creating = CREATING[id]
    if (creating === undefined) return !ROUTES[id].path.includes('{key}') && mayDo(commands, id)
    if (id in JOB_NEEDS && !commands.hasPartitions) return false
    return broker.access.allowsSomeKey(caller.account, argsOf(creating, ''))
  })
}
