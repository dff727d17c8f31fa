// The client of a cluster: typed methods, any command, consumers and subscriptions, over one connection to each node.

import { checkWhole, wrongWords } from './arguments.ts'
import { routingOf } from './command-routing.ts'
import { type ConsumeOptions, Consumer } from './consume/consumer.ts'
import type { Entry, Fields, FieldsOf } from './entry.ts'
import { ClosedError, DeadlineError, UsageError } from './errors.ts'
import type { CallOptions, ExecuteOptions, Executor } from './executor.ts'
import { Adder } from './jobs/adder.ts'
import { ClusterVersion } from './jobs/cluster-version.ts'
import type { JobHandler } from './jobs/job.ts'
import { JobCalls } from './jobs/job-calls.ts'
import { Locator } from './jobs/locator.ts'
import { NodeTurns } from './jobs/node-search.ts'
import { OutboxWriter } from './jobs/outbox-writer.ts'
import { Partitioner } from './jobs/partitioner.ts'
import { Queue, type QueueHost, type QueueOptions } from './jobs/queue.ts'
import { ScheduleSender } from './jobs/schedule-sender.ts'
import type { WorkOptions } from './jobs/work-options.ts'
import { Worker } from './jobs/worker.ts'
import { slotOfKey } from './key-slot.ts'
import { OptionNames } from './option-names.ts'
import { type ClientOptions, type ClientSettings, settingsOf } from './options.ts'
import { Relay, type RelayOptions } from './relay.ts'
import { type RequestOptions, Requests } from './request/requests.ts'
import type { ClusterMap } from './routes/cluster-map.ts'
import { SeedSurvey } from './routes/seed-survey.ts'
import { Call, copyOf, type Word } from './session/call.ts'
import { TIMER_MS_MAX } from './session/deadlines.ts'
import { Dispatcher, type Stats } from './session/dispatcher.ts'
import type { Value } from './session/value.ts'
import type { ChannelName, SubscribeOptions } from './subscribe/options.ts'
import { Subscription } from './subscribe/subscription.ts'
import { type Tail, type TailOptions, tail } from './tail.ts'
import { warnOfUnknownOptions } from './typed/command-options.ts'
import { Groups } from './typed/groups.ts'
import { Hashes } from './typed/hashes.ts'
import { Keys } from './typed/keys.ts'
import { Lists } from './typed/lists.ts'
import {
  type Publication,
  type PublishOptions,
  type PublishOutcome,
  publish,
  publishBatch,
} from './typed/publish.ts'
import { Sets } from './typed/sets.ts'
import { SortedSets } from './typed/sorted-sets.ts'
import { Streams } from './typed/streams.ts'
import { Strings } from './typed/strings.ts'
import { optionsOfUrl } from './url.ts'
import { afterResults, Writes } from './writes.ts'

const CONNECT_POLL_MS = 10
const CONNECT_STALL_MS = 50
/** How long the first node has to answer before all seeds are asked. */
const ALONE_MS = 200
const FLUSH_MS = 10_000
const CLOSE_NAMES = new OptionNames<ClientCloseOptions>('close', { flushMs: true })

/** The options of {@link Client.close}. */
export type ClientCloseOptions = {
  /**
   * How many milliseconds the adds and appends that have begun get to finish. With 0 they fail at once, and without a
   * warning. The default is 10,000.
   */
  readonly flushMs?: number
}

export type AddingParts = Pick<QueueHost, 'locator' | 'version' | 'calls'> & {
  readonly partitioner: Partitioner
}

/** The relay of the outbox adds its jobs through these parts, because it must give some of them up together. */
export const addingParts = new WeakMap<Client, AddingParts>()

/**
 * A connection to a Slotcast cluster, which {@link connect} returns. One client is enough for a whole program. It finds
 * the leader of each key, and retries calls without duplicating writes when a node fails.
 *
 * For jobs, begin with {@link Client.queue}.
 */
export class Client implements Executor {
  /** The methods that append to streams, read them and set their retention. */
  readonly streams: Streams
  /** The methods that create, configure and inspect the consumer groups of streams. */
  readonly groups: Groups
  /** The methods for Redis lists. */
  readonly lists: Lists
  /** The methods for Redis keys of any type. */
  readonly keys: Keys
  /** The methods for Redis hashes. */
  readonly hashes: Hashes
  /** The methods for Redis sets. */
  readonly sets: Sets
  /** The methods for Redis sorted sets. */
  readonly sortedSets: SortedSets
  /** The methods for Redis strings and counters. */
  readonly strings: Strings
  readonly #settings: ClientSettings
  readonly #dispatcher: Dispatcher
  readonly #clusterMap: ClusterMap
  readonly #requests: Requests
  readonly #readers = new Set<{ stop(): Promise<void> }>()
  readonly #subscriptions = new Set<Subscription>()
  readonly #writes = new Writes()
  readonly #workers = new Set<Worker>()
  readonly #workerTurns = new NodeTurns()
  readonly #jobs: QueueHost
  #isClosed = false
  #hasGivenUp = false

  /** Use `connect` to create a client. @internal */
  constructor(settings: ClientSettings) {
    this.#settings = settings
    this.#dispatcher = new Dispatcher(settings)
    const { cache, topology, unreached, lanes } = this.#dispatcher
    this.#clusterMap = {
      // A lazy client has no map at first.
      addresses: () => (cache.addresses.length > 0 ? cache.addresses : settings.seeds),
      leaderOf: slot => cache.leaderOf(slot),
      redirect: moved => cache.redirect(moved),
      refresh: () => topology.refresh(),
      suspect: (address, reason) => this.#dispatcher.suspect(address, reason),
      reached: address => unreached.reached(address),
      refusal: () => topology.refusal,
      onTopology: listener => this.#dispatcher.onTopology(listener),
    }
    topology.start()
    const { propagator, isNamed, producerId } = settings
    this.streams = new Streams(this, lanes, this.#writes, propagator, isNamed ? producerId : null)
    this.groups = new Groups(this)
    this.lists = new Lists(this)
    this.keys = new Keys(this)
    this.hashes = new Hashes(this)
    this.sets = new Sets(this)
    this.sortedSets = new SortedSets(this)
    this.strings = new Strings(this)
    this.#requests = new Requests(this, this.streams, settings)
    const calls = new JobCalls(this.#clusterMap, settings, name => locator.keysOf(name).length > 0)
    const locator: Locator = new Locator(calls, this.#clusterMap, settings.deadlineMs)
    const version = new ClusterVersion(this.#submit.bind(this, ['PING']), lanes)
    const partitioner = new Partitioner(locator, settings, lanes, new ScheduleSender(calls))
    addingParts.set(this, { partitioner, locator, version, calls })
    const open = (): number => this.#dispatcher.open
    const adder = new Adder({ partitioner, locator, version, writes: this.#writes, open }, settings)
    const hasMiddleware = settings.middleware.add !== null
    const outbox = new OutboxWriter(settings)
    this.#jobs = { client: this, propagator, hasMiddleware, adder, outbox, calls, locator, version }
  }

  /**
   * Waits until a node has told the client where the cluster's data is. `connect` does this for you, unless you pass
   * the option `lazy`.
   *
   * @throws {@link DeadlineError} if no node is ready within `connectMs`, or {@link ReplyError} if the login is
   *   refused.
   */
  async ready(): Promise<void> {
    const { topology, cache } = this.#dispatcher
    const { seeds, credentials, connectMs, deadlineMs } = this.#settings
    const limitMs = Math.min(connectMs, deadlineMs)
    const aloneMs = Math.min(ALONE_MS, limitMs / 4)
    let survey: SeedSurvey | null = null
    try {
      let waited = 0
      while (cache.addresses.length === 0) {
        if (survey !== null && (waited >= limitMs || survey.isHopeless))
          throw (
            survey.refusal ??
            topology.refusal ??
            new DeadlineError(survey.report, topology.lastError)
          )
        if (survey === null && (waited >= aloneMs || topology.lastError !== null))
          survey = new SeedSurvey({ seeds, credentials, limitMs }, map => topology.offer(map))
        const since = performance.now()
        await new Promise(resolve => setTimeout(resolve, CONNECT_POLL_MS))
        // This process may have been busy, so that answers of the nodes were not read yet.
        waited += Math.min(performance.now() - since, CONNECT_STALL_MS)
      }
    } finally {
      survey?.stop()
    }
  }

  /**
   * Sends any Redis command, and returns its reply with strings as text. For binary values, use {@link Client.execute}.
   *
   * @example
   * ```ts
   * const visits = await client.command('INCR', 'visits')
   * ```
   */
  command(...args: Word[]): Promise<Value> {
    return this.execute(args)
  }

  /**
   * Sends any Redis command with options, such as a deadline or the form of the reply.
   *
   * @example
   * ```ts
   * const image = await client.execute(['GET', 'logo'], { as: 'bytes' })
   * ```
   */
  execute(args: readonly Word[], options: ExecuteOptions = {}): Promise<Value> {
    return this.#submit(args, options)
  }

  #submit(args: readonly Word[], options: ExecuteOptions, isForAdd = false): Promise<Value> {
    warnOfUnknownOptions(args[0], options)
    const wrong = wrongWords(args)
    if (wrong !== null) return Promise.reject(wrong)
    const routing = routingOf(args)
    const slot = slotOfKey(options.key === undefined ? routing.key : options.key)
    const call = new Call(
      args.map(copyOf),
      options.as ?? 'text',
      slot,
      routing.reads,
      routing.blocks,
    )
    call.isBulky = routing.isBulky
    call.isMarked = options.marked !== false && !routing.reads
    call.lifetime = options.deadlineMs ?? this.#settings.deadlineMs
    call.signal = options.signal ?? null
    return this.#dispatcher.submit(call, isForAdd)
  }

  /**
   * Returns a handle for the queue with this name, through which you add jobs and start workers. The call itself sends
   * nothing to the cluster.
   *
   * @example
   * ```ts
   * const mail = client.queue<{ to: string }>('mail')
   * await mail.add({ to: 'ann@example.com' })
   * ```
   * @typeParam Data The type of the data that a handler gets.
   * @typeParam Input The type of the data that you add. It differs from `Data` only if a schema transforms the data.
   */
  queue<Data = unknown, Input = Data>(
    name: string,
    options: QueueOptions<Data, Input> = {},
  ): Queue<Data, Input> {
    return new Queue(this.#jobs, name, options)
  }

  /**
   * Starts one worker for up to 64 queues, which you pass as handles or as names. Whenever the worker has room for a
   * job, it prefers the queues that come earlier in the list.
   *
   * @example
   * ```ts
   * client.work(['push-urgent', 'push-bulk'], job => console.log(job.queue, job.data))
   * ```
   */
  work<Data = unknown>(
    queues: readonly (string | Queue<Data, never>)[],
    handler: JobHandler<Data>,
    options: WorkOptions<Data> = {},
  ): Worker {
    if (!Array.isArray(queues) || queues.length === 0)
      throw new UsageError('queues must be an array that is not empty')
    const source = {
      clusterMap: this.#clusterMap,
      settings: this.#settings,
      turns: this.#workerTurns,
      queues: queues.map(each => (each instanceof Queue ? each : this.queue(each))),
    }
    const ended = (): void => {
      this.#workers.delete(worker)
      // A process that has closed its worker expects to exit.
      this.#dispatcher.disconnectWhenIdle()
    }
    const worker = new Worker(source, handler as JobHandler<unknown>, options as WorkOptions, ended)
    this.#workers.add(worker)
    if (this.#isClosed) Worker.fail(worker, new ClosedError())
    return worker
  }

  /**
   * Starts to read streams as a consumer of a group. The group shares the entries among its consumers, and is created
   * if it does not exist. Finish each delivery, usually with `ack` or `nack`.
   *
   * @example
   * ```ts
   * const consumer = client.consume({ group: 'billing', consumer: 'w1', streams: ['orders'] })
   * for await (const delivery of consumer) {
   *   console.log(delivery.entry.toObject())
   *   await delivery.ack()
   * }
   * ```
   */
  consume(options: ConsumeOptions): Consumer {
    // If the signal is aborted already, the consumer ends before it is added here.
    const ended = (): void => queueMicrotask(() => this.#readers.delete(consumer))
    const consumer = new Consumer(this, this.#clusterMap, this.#settings, options, ended)
    this.#readers.add(consumer)
    if (this.#writes.isClosed) void consumer.stop()
    return consumer
  }

  /**
   * Appends a request to the stream `key`, and waits until a consumer answers it with {@link Delivery.reply}.
   *
   * @example
   * ```ts
   * const answer = await client.request('prices', { item: 'book' }, { timeoutMs: 2_000 })
   * console.log(answer.get('cents'))
   * ```
   * @returns The first reply.
   * @throws {@link NoReplyError} if no reply comes within `timeoutMs`. The call can also fail as `streams.append`
   *   does.
   */
  request<F>(key: Word, fields: FieldsOf<F>, options: RequestOptions = {}): Promise<Entry> {
    return this.#requests.send(key, fields as Fields, options)
  }

  /**
   * Starts to forward the entries of one stream to another, which may be in any hash slot. The forwarding goes on until
   * you stop it or close the client.
   */
  relay(options: RelayOptions): Relay {
    const relay: Relay = new Relay(this, options, () => this.#readers.delete(relay))
    this.#readers.add(relay)
    return relay
  }

  /**
   * Subscribes to channels, patterns and sharded channels. The subscription yields each new message, and a {@link Gap}
   * wherever messages may be missing.
   *
   * @example
   * ```ts
   * for await (const event of client.subscribe({ channels: ['news'] })) {
   *   if (event.type === 'message') console.log(event.channel, event.text)
   *   else console.log('messages may be missing from', event.name)
   * }
   * ```
   */
  subscribe(options: SubscribeOptions): Subscription {
    const ended = (): void => queueMicrotask(() => this.#subscriptions.delete(subscription))
    const subscription = new Subscription(this.#clusterMap, this.#settings, options, ended)
    this.#subscriptions.add(subscription)
    if (this.#writes.isClosed) void subscription.stop()
    return subscription
  }

  /**
   * Publishes a message to a channel. The message is not stored, and is sent at most once.
   *
   * @returns How many subscriptions on the publishing node got the message.
   * @throws {@link InDoubtError} if the connection breaks before the node has answered.
   */
  publish(channel: ChannelName, payload: Word, options: PublishOptions = {}): Promise<number> {
    return publish(this, channel, payload, options)
  }

  /** Publishes several messages in order, and returns the outcome of each. One failure does not affect the others. */
  publishBatch(
    items: readonly Publication[],
    options: CallOptions = {},
  ): Promise<PublishOutcome[]> {
    return publishBatch(this, items, options)
  }

  /**
   * Reads streams as they grow, without a consumer group. Every reader gets all entries, and needs no acknowledgements.
   */
  tail(options: TailOptions): Tail {
    return tail(this, this.#settings.propagator, options)
  }

  /** The numbers of calls, redirects, retries and broken connections that this client has had so far. */
  get stats(): Readonly<Stats> {
    return this.#dispatcher.stats
  }

  /**
   * Waits until all adds and appends that began before this call have succeeded or failed. It never rejects, because
   * each of those calls reports its own failure.
   */
  flush(): Promise<void> {
    return this.#writes.flush()
  }

  /**
   * Closes the client. It first waits for the running jobs of the client's workers, and stops its consumers,
   * subscriptions and forwarding. It then refuses new calls, and ends all waits and reads. The adds and appends that
   * have begun get `flushMs` to finish, which is 10 seconds by default.
   */
  async close(options?: ClientCloseOptions): Promise<void> {
    // As a listener it is given other arguments, such as the name of a signal.
    if (options?.constructor === Object) CLOSE_NAMES.warn(options)
    const flushMs = options?.flushMs ?? FLUSH_MS
    if (flushMs !== Infinity) checkWhole('flushMs', flushMs)
    this.#isClosed = true
    // Handlers and the loops of consumers may use the client until they have ended.
    if (this.#workers.size > 0) await Promise.all([...this.#workers].map(worker => worker.close()))
    for (const subscription of this.#subscriptions) void subscription.stop()
    if (this.#readers.size > 0) await Promise.all([...this.#readers].map(reader => reader.stop()))
    const writes = this.#writes
    const requests = this.#requests.close()
    writes.isClosed = true
    this.#jobs.calls.drain()
    this.#jobs.locator.drain()
    this.#dispatcher.drain()
    const isFlushing = writes.open > 0 && flushMs > 0
    await Promise.all([requests, isFlushing && within(flushMs, writes.flush())])
    this.#jobs.adder.close()
    this.#jobs.calls.close()
    this.#dispatcher.close()
    if (isFlushing) await this.#warnOfGivenUp()
  }

  /** A program that has not kept the promises of its calls learns of their failure only here. */
  async #warnOfGivenUp(): Promise<void> {
    await afterResults()
    const count = this.#writes.givenUp + this.#writes.open
    if (count === 0 || this.#hasGivenUp) return
    this.#hasGivenUp = true
    const text = `close has given up ${count} of the adds and appends that were under way, so they may not be stored`
    process.emitWarning(text, { code: 'SLOTCAST_CLOSE' })
    // Node.js prints it in the next tick, and the program may exit as soon as `close` resolves.
    await afterResults()
  }
}

async function within(limitMs: number, work: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  await new Promise(resolve => {
    timer = setTimeout(resolve, Math.min(limitMs, TIMER_MS_MAX))
    void work.then(resolve)
  })
  clearTimeout(timer)
}

function withUrl(url: string, options: ClientOptions): ClientOptions {
  const { tls, ...parts } = optionsOfUrl(url)
  const given = Object.entries(options).filter(([, value]) => value !== undefined)
  // `credentials` bring their own TLS.
  const secure = tls === true && options.credentials === undefined ? { tls } : {}
  return { ...parts, ...secure, ...Object.fromEntries(given) }
}

/**
 * Connects to a cluster, and waits until one of its nodes is ready. With the option `lazy`, it returns at once.
 *
 * @example
 * ```ts
 * import { connect } from 'slotcast-client'
 *
 * const client = await connect({ seeds: ['127.0.0.1:7101', '127.0.0.1:7102'] })
 * ```
 * @throws {@link DeadlineError} if no node is ready within `connectMs`, or {@link ReplyError} if the login is
 *   refused.
 */
export function connect(options?: ClientOptions): Promise<Client>
/**
 * Connects to the cluster at a URL, and waits until one of its nodes is ready. With the option `lazy`, it returns at
 * once.
 *
 * @example
 * ```ts
 * import { connect } from 'slotcast-client'
 *
 * const client = await connect('slotcast://127.0.0.1:7101', { deadlineMs: 5_000 })
 * ```
 * @param url The URL has the form `slotcast://user:password@host:port,host:port/database`, in which only a host is
 *   required. `slotcasts://` connects with TLS. If it is undefined, the client uses `seeds` or `127.0.0.1:7101`.
 * @param options An option takes precedence over the same part of the URL.
 * @throws {@link DeadlineError} if no node is ready within `connectMs`, or {@link ReplyError} if the login is
 *   refused.
 */
export function connect(url: string | URL | undefined, options?: ClientOptions): Promise<Client>
export async function connect(
  first?: ClientOptions | string | URL,
  options: ClientOptions = {},
): Promise<Client> {
  const isUrl = typeof first === 'string' || first instanceof URL
  const all = isUrl ? withUrl(String(first), options) : (first ?? options)
  const client = new Client(settingsOf(all))
  if (all.lazy) return client
  try {
    await client.ready()
  } catch (error) {
    await client.close()
    throw error
  }
  return client
}
