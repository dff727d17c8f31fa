// What `slotcast/client` gives to applications.

// biome-ignore-start lint/performance/noBarrelFile: the entry point of the package
export { Client, type ClientCloseOptions, connect } from './client.ts'
export { type ConsumeEvent, type ConsumeOptions, Consumer } from './consume/consumer.ts'
export { Delivery, type NackMode, type NackOptions } from './consume/delivery.ts'
export { Entry, type Fields, type FieldsOf } from './entry.ts'
export {
  AbortedError,
  ClosedError,
  DeadlineError,
  FencedError,
  InDoubtError,
  JobError,
  NoReplyError,
  ProtocolError,
  QueueFullError,
  ReplyError,
  SlotcastError,
  SlowSubscriberError,
  UnrecoverableError,
  UsageError,
} from './errors.ts'
export type { CallOptions, ExecuteOptions } from './executor.ts'
export { AddManyError } from './jobs/adder.ts'
export {
  type ChildOptions,
  type ChildOutcome,
  ChildrenFailed,
  type ChildrenOptions,
} from './jobs/children.ts'
export type { GroupOptions } from './jobs/dead-jobs.ts'
export { type JobAttempt, JobFailure, type JobFailureCause, type JobStory } from './jobs/failure.ts'
export { Job, type JobHandler, RetryLater } from './jobs/job.ts'
export type { JobName } from './jobs/job-name.ts'
export { Parked } from './jobs/journal.ts'
export type { Middleware } from './jobs/middleware.ts'
export type { AddedJob, AddOptions, NewJob, OutgoingJob } from './jobs/new-job.ts'
export type { RowOptions, Transaction, TransactionOptions } from './jobs/outbox-writer.ts'
export type { Schema } from './jobs/payload.ts'
export {
  type DeadJob,
  type FilterOptions,
  type ListOptions,
  type LookUpOptions,
  Queue,
  type QueueOptions,
  type RunOptions,
  type SignalOptions,
} from './jobs/queue.ts'
export type { QueueSettings, TenantLimits, TenantSettings } from './jobs/queue-settings.ts'
export type { JobCell, JobState, JobStatus, QueueDescription, Schedule } from './jobs/status.ts'
export type { SignalOutcome, Stored, WaitForOptions } from './jobs/steps.ts'
export type { JobFilter, TenantStatus } from './jobs/tenants.ts'
export { type TestJob, type TestJobOptions, testJob } from './jobs/test-job.ts'
export type { AskedCell } from './jobs/test-journal.ts'
export type { WaitOptions } from './jobs/waiting.ts'
export type { WorkOptions } from './jobs/work-options.ts'
export { type CloseOptions, Worker } from './jobs/worker.ts'
export type { ClientOptions } from './options.ts'
export type { Carrier, Propagator } from './propagator.ts'
export { Relay, type RelayOptions } from './relay.ts'
export type { RequestOptions } from './request/requests.ts'
export type { Word } from './session/call.ts'
export { ErrorValue, Pairs, type Value } from './session/value.ts'
export { type ChannelKind, type Gap, type GapReason, Message } from './subscribe/message.ts'
export type {
  ChannelName,
  Channels,
  SubscribeNotice,
  SubscribeOptions,
} from './subscribe/options.ts'
export { Subscription } from './subscribe/subscription.ts'
export type { Tail, TailEntry, TailOptions } from './tail.ts'
export type { TlsOptions } from './tls.ts'
export type { Ack, AppendOptions } from './typed/append-options.ts'
export type { DeadLetter } from './typed/dead-letter.ts'
export type { EntryEvent, EntryLife, EntryState } from './typed/entry-life.ts'
export type { GroupDescription, GroupSettings } from './typed/group-settings.ts'
export type { Publication, PublishOptions, PublishOutcome } from './typed/publish.ts'
export type { ScoredMember, ScoreRange } from './typed/sorted-sets.ts'
export type { StreamDescription, StreamSettings } from './typed/stream-settings.ts'
// biome-ignore-end lint/performance/noBarrelFile: the entry point of the package
