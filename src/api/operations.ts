// The schemas of each operation in routes.ts, and the types that a client needs.
//
// It loads zod. A node imports it at the first request, and a web page imports only its types.

import * as z from 'zod'
import type { OperationId } from './routes.ts'
import * as cluster from './schemas/cluster.ts'
import { Bytes, Count, EntryName, Failure, Missing, NodeName, pageSize } from './schemas/common.ts'
import * as groups from './schemas/groups.ts'
import * as jobs from './schemas/jobs.ts'
import * as nodes from './schemas/nodes.ts'
import * as overview from './schemas/overview.ts'
import * as queues from './schemas/queues.ts'
import * as streams from './schemas/streams.ts'

export type Operation = {
  /** The parts of the path. */
  readonly params?: z.ZodObject
  readonly query?: z.ZodObject
  readonly body?: z.ZodType
  /** The HTTP status of success. Absent: 200. */
  readonly status?: number
} & (
  | { readonly response: z.ZodType }
  /** Server-Sent Events: their data by their name. */
  | { readonly events: Readonly<Record<string, z.ZodType>> }
)

const key = z.object({ key: Bytes })
const entry = key.extend({ id: EntryName })
const group = key.extend({ group: Bytes })
const job = key.extend({ job: Bytes })
const node = z.object({ node: NodeName })
const Empty = z.object({})
const entryEvents = { message: streams.EntryEvent, moved: Failure, failed: Failure }
const { Changed } = cluster
const { Outcome } = groups
const { Deleted } = streams

export const OPERATIONS = {
  getOpenApi: { response: z.looseObject({ openapi: z.string() }) },
  getSession: { response: overview.Session },
  getOverview: { response: overview.Overview },
  watchCluster: {
    events: { topology: cluster.Topology, overview: overview.Overview, failed: Failure },
  },
  getHistory: { query: overview.HistoryQuery, response: overview.History },
  listFindings: { query: z.object({ count: pageSize(100, 500) }), response: queues.Findings },
  listQueues: { query: queues.QueuesQuery, response: queues.QueuePage },

  getStream: { params: key, response: streams.Stream },
  appendEntry: {
    params: key,
    query: streams.AppendQuery,
    body: streams.NewEntry,
    status: 201,
    response: z.object({ id: z.string() }),
  },
  deleteStream: { params: key, response: Deleted },
  listEntries: { params: key, query: streams.EntriesQuery, response: streams.EntryPage },
  getEntry: { params: entry, response: streams.EntryDetail },
  deleteEntry: { params: entry, response: Deleted },
  trimStream: { params: key, body: streams.Trim, response: Deleted },
  tailStream: { params: key, query: streams.TailQuery, events: entryEvents },

  getGroup: { params: group, response: groups.Group },
  deleteGroup: { params: group, response: Deleted },
  listPending: { params: group, query: groups.PendingQuery, response: groups.PendingPage },
  consumeGroup: { params: group, query: streams.ConsumeQuery, events: entryEvents },
  ackEntries: {
    params: group,
    query: streams.ForwardQuery,
    body: groups.Ack,
    response: z.object({ acknowledged: Count }),
  },
  claimEntries: { params: group, body: groups.Claim, response: Outcome },
  releaseEntries: { params: group, body: groups.Release, response: Outcome },
  deadLetterEntries: { params: group, body: groups.SetAside, response: Outcome },
  listDeadLetters: {
    params: group,
    query: groups.DeadLettersQuery,
    response: groups.DeadLetterPage,
  },
  redriveDeadLetters: { params: group, body: groups.Redrive, response: Outcome },
  setPosition: { params: group, body: groups.Position, response: Empty },
  setGroupSettings: { params: group, body: groups.SettingsChange, response: Empty },
  deleteConsumer: {
    params: group.extend({ consumer: Bytes }),
    query: groups.ConsumerQuery,
    response: Outcome,
  },

  getJobQueue: { params: key, query: jobs.QueueQuery, response: jobs.JobQueue },
  configureJobQueue: { params: key, body: jobs.QueueChange, response: Empty },
  configureTenant: { params: key, body: jobs.TenantChange, response: Empty },
  listTenants: { params: key, query: jobs.TenantsQuery, response: jobs.TenantPage },
  deleteJobQueue: { params: key, response: Deleted },
  retryDeadJobs: {
    params: key,
    query: jobs.RetryDeadQuery,
    body: jobs.RetryDead,
    response: jobs.RetriedDead,
  },
  retryMatchingJobs: {
    params: key,
    query: jobs.RetryDeadQuery,
    body: jobs.Matching,
    response: jobs.RetriedDead,
  },
  removeMatchingJobs: {
    params: key,
    query: jobs.RetryDeadQuery,
    body: jobs.Matching,
    response: jobs.RemovedMatching,
  },
  shortenJobIds: { params: key, body: jobs.ShortenIds, response: Empty },
  listJobs: { params: key, query: jobs.JobsQuery, response: jobs.JobPage },
  addJobs: { params: key, body: jobs.NewJobs, response: jobs.AddedJobs },
  getJob: { params: job, query: jobs.JobQuery, response: jobs.Job },
  removeJob: { params: job, query: jobs.JobQuery, response: z.object({ removed: z.boolean() }) },
  waitForJob: { params: job, query: jobs.WaitQuery, response: jobs.Job },
  retryJob: { params: job, query: jobs.JobQuery, response: z.object({ retried: z.boolean() }) },
  signalJob: { params: job, query: jobs.SignalQuery, body: jobs.Signal, response: jobs.Signalled },

  getList: { params: key, query: streams.ListQuery, response: streams.List },
  deleteList: { params: key, response: Deleted },

  listChannels: { query: nodes.ChannelsQuery, response: nodes.ChannelPage },
  listClients: { query: nodes.ClientsQuery, response: nodes.ClientPage },
  killClient: { params: node.extend({ id: z.int().min(1) }), response: Empty },
  getSlowLog: { query: nodes.SlowLogQuery, response: nodes.SlowLog },
  resetSlowLog: { response: z.object({ missing: Missing }) },

  getTopology: { response: cluster.Topology },
  getCluster: { response: cluster.Cluster },
  transferLeader: {
    params: z.object({ shard: Count }),
    body: z.strictObject({ node: NodeName }),
    response: Changed,
  },
  canStopNode: { params: node, response: cluster.CanStop },
  activateNode: { params: node, response: Changed },
  maintainNode: { params: node, response: Changed },
  drainNode: { params: node, response: Changed },
  removeNode: { params: node, response: Changed },
  readmitNode: { params: node, response: Empty },
  saveSnapshots: { params: node, response: Empty },
  createToken: { body: cluster.NewToken, response: cluster.Token },
  moveSlots: { body: cluster.SlotMove, response: cluster.SlotMoveBegun },
  cancelMove: { params: z.object({ request: Count }), response: Changed },
  planRebalance: { query: cluster.PlanQuery, response: cluster.Plan },
  rebalance: { body: cluster.Rebalance, response: Changed },
  setClusterSettings: { body: cluster.ClusterSettings.partial(), response: Changed },
  setUpgrade: { body: cluster.Upgrade, response: Changed },
} satisfies Record<OperationId, Operation>

type Schemas = typeof OPERATIONS
type Nothing = Record<string, never>

/** What a client sends as `Part`. */
type Sent<Id extends OperationId, Part extends string, Otherwise> = Id extends OperationId
  ? Schemas[Id] extends Record<Part, infer S>
    ? z.input<S>
    : Otherwise
  : never

export type Params<Id extends OperationId> = Sent<Id, 'params', Nothing>
export type Query<Id extends OperationId> = Sent<Id, 'query', Nothing>
export type Body<Id extends OperationId> = Sent<Id, 'body', undefined>

/** The body of the response; `never` for an event stream. */
export type Result<Id extends OperationId> = Schemas[Id] extends { response: infer S }
  ? z.output<S>
  : never

/** The data of the events of an event stream, by their name. */
export type Events<Id extends OperationId> = Schemas[Id] extends { events: infer E }
  ? { [Name in keyof E]: z.output<E[Name]> }
  : never
