// Schemas of what each node has for itself: subscriptions, clients and the slow log.

import * as z from 'zod'
import { Bytes, Count, May, Missing, pageSize, UnixMs } from './common.ts'

export const ChannelsQuery = z.object({
  match: Bytes.optional().describe('A glob pattern.'),
  count: pageSize(200, 1_000),
})

export const Channel = z.object({
  name: Bytes,
  sharded: z.boolean(),
  subscribers: Count.describe('On all nodes.'),
  nodes: z.array(z.string()).describe('The nodes that have subscribers.'),
})
export type Channel = z.infer<typeof Channel>

export const ChannelPage = z.object({
  channels: z.array(Channel).describe('By name.'),
  truncated: z.boolean().describe('More channels match.'),
  patterns: Count.describe('Subscribed patterns: the sum over the nodes.'),
  missing: Missing,
})
export type ChannelPage = z.infer<typeof ChannelPage>

export const ClientsQuery = z.object({
  node: z.string().optional().describe('Only the clients of this node.'),
  search: z
    .string()
    .optional()
    .describe('Only clients whose line in CLIENT LIST contains this string.'),
  count: pageSize(200, 1_000),
})

export const Client = z.object({
  node: z.string(),
  id: Count,
  address: z.string().describe('The sessions of one gRPC or HTTP connection have the same.'),
  protocol: z.string().describe('`resp`, `grpc`, `http`, or `forwarded` by another node.'),
  name: z.string(),
  user: z.string(),
  library: z.string(),
  ageMs: Count.describe('In whole seconds, like `idleMs`.'),
  idleMs: Count,
  blocked: z.boolean(),
  subscriptions: Count,
  lastCommand: z.string(),
  commands: Count,
  bytesIn: Count,
  bytesOut: Count,
  unreadBytes: Count,
})
export type Client = z.infer<typeof Client>

export const ClientPage = z.object({
  clients: z.array(Client).describe('By node and ID. Each node has an equal share of `count`.'),
  total: Count.describe('All clients that match.'),
  missing: Missing,
  may: May,
})
export type ClientPage = z.infer<typeof ClientPage>

export const SlowLogQuery = z.object({ count: pageSize(128, 1_000) })

export const SlowCommand = z.object({
  node: z.string(),
  id: Count,
  at: UnixMs,
  durationUs: Count,
  args: z.array(Bytes),
  address: z.string(),
  clientName: z.string(),
})
export type SlowCommand = z.infer<typeof SlowCommand>

export const SlowLog = z.object({
  entries: z.array(SlowCommand).describe('Newest first.'),
  missing: Missing,
  may: May,
})
export type SlowLog = z.infer<typeof SlowLog>
