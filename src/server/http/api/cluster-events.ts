// GET /v1/events: the map when it changes, and the overview every two seconds.
//
// All viewers with the same login share one overview. A viewer that does not read is sent nothing more, and gets the
// newest events when it reads again. Without viewers there is no timer and no listener.

import type { ServerResponse } from 'node:http'
import { getOrMake } from '../../../base/get-or-make.ts'
import type { ListenerName } from '../../../base/listener.ts'
import type { Account } from '../../../broker/acl/account.ts'
import type { ForwardCaller } from '../../../broker/forwarding/port.ts'
import type { BrokerPort } from '../../broker-port.ts'
import { type AuthenticatedRequest, callerOf } from '../authenticated-request.ts'
import { beginEvents, type EventStreamCount, namedEvent } from '../server-events.ts'
import { Commands } from './commands.ts'
import { CommandFault } from './faults.ts'
import { overviewOf } from './overview.ts'
import { mayDo } from './rights.ts'

const OVERVIEW_MS = 2_000
/** Changes of the map come in bursts. */
const GATHER_MS = 50

type EventName = 'topology' | 'overview'

/** One response. */
class Viewer {
  readonly caller: ForwardCaller
  readonly #response: ServerResponse
  readonly #beat: NodeJS.Timeout
  /** The newest event of each name that is not written yet. */
  readonly #due = new Map<EventName, string>()

  constructor(incoming: AuthenticatedRequest) {
    // Its commands run for all viewers of the user, so they belong to no trace of one.
    this.caller = { ...callerOf(incoming), traceparent: '' }
    this.#response = incoming.response
    this.#beat = beginEvents(incoming.response)
    incoming.response.on('drain', () => this.#write())
  }

  send(name: EventName, event: string): void {
    this.#due.set(name, event)
    this.#write()
  }

  /** @param error why; null: the client should reconnect */
  end(error: string | null): void {
    clearInterval(this.#beat)
    this.#due.clear()
    if (this.#response.writableNeedDrain) this.#response.destroy()
    else this.#response.end(error === null ? '' : namedEvent('failed', { error }))
  }

  #write(): void {
    if (this.#response.writableNeedDrain) return
    for (const event of this.#due.values()) this.#response.write(event)
    this.#due.clear()
  }
}

/** The viewers of one login, and the overview that they share. */
class ViewerGroup {
  readonly viewers = new Set<Viewer>()
  readonly #broker: BrokerPort
  /** The newest overview, as an event. */
  #event: string | null = null
  /** The commands of the overview that is being made. */
  #commands: Commands | null = null
  /** Whether the rights may have changed since it was begun. */
  #isOutdated = false
  #timer: NodeJS.Timeout | undefined

  constructor(broker: BrokerPort) {
    this.#broker = broker
  }

  add(viewer: Viewer): void {
    this.viewers.add(viewer)
    if (this.#event !== null) viewer.send('overview', this.#event)
    if (this.viewers.size === 1) void this.#refresh()
  }

  /** The account's rights may have changed, so nothing that was begun before is sent any more. */
  forget(): void {
    this.#event = null
    this.#isOutdated = true
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#commands?.cancel()
  }

  async #refresh(): Promise<void> {
    const [first] = this.viewers
    if (first === undefined) return
    this.#commands = new Commands(this.#broker, first.caller)
    const begun = performance.now()
    this.#isOutdated = false
    try {
      const event = namedEvent('overview', await overviewOf(this.#commands))
      if (!this.#isOutdated) {
        this.#event = event
        for (const viewer of this.viewers) viewer.send('overview', event)
      }
    } catch (error) {
      this.#event = null
      // After a refusal, such as that of a quota, the next overview is tried in time.
      if (!(error instanceof CommandFault)) this.#broker.faults.survive(error, 'the overview')
    }
    if (this.viewers.size === 0) return
    const rest = Math.max(OVERVIEW_MS / 2, OVERVIEW_MS - (performance.now() - begun))
    this.#timer = setTimeout(() => this.#refresh(), rest).unref()
  }
}

export class ClusterEvents {
  readonly #broker: BrokerPort
  readonly #topology: (listener: ListenerName) => unknown
  readonly #count: EventStreamCount
  readonly #viewerGroups = new Map<Account, ViewerGroup>()
  /** Each ends a listener at the broker. */
  #watches: (() => void)[] = []
  #gathering: NodeJS.Timeout | null = null

  constructor(
    broker: BrokerPort,
    topology: (listener: ListenerName) => unknown,
    count: EventStreamCount,
  ) {
    this.#broker = broker
    this.#topology = topology
    this.#count = count
  }

  add(incoming: AuthenticatedRequest): void {
    const { response, account } = incoming
    if (response.closed || !this.#count.admit(response)) return
    if (this.#viewerGroups.size === 0)
      this.#watches = [
        this.#broker.watchTopology(() => this.#topologyChanged()),
        this.#broker.watchUsers(() => this.#usersChanged()),
      ]
    const viewer = new Viewer(incoming)
    response.once('close', () => this.#remove(viewer, null))
    if (this.#may(viewer, 'getTopology'))
      viewer.send('topology', namedEvent('topology', this.#topology(incoming.listener)))
    getOrMake(this.#viewerGroups, account, () => new ViewerGroup(this.#broker)).add(viewer)
  }

  /** Ends all responses. */
  end(): void {
    for (const viewer of this.#viewers()) this.#remove(viewer, null)
  }

  #viewers(): Viewer[] {
    return [...this.#viewerGroups.values()].flatMap(({ viewers }) => [...viewers])
  }

  #may({ caller }: Viewer, id: 'getTopology' | 'watchCluster'): boolean {
    return mayDo(new Commands(this.#broker, caller), id)
  }

  #remove(viewer: Viewer, error: string | null): void {
    const { account } = viewer.caller
    const group = this.#viewerGroups.get(account)
    if (group?.viewers.delete(viewer) !== true) return
    viewer.end(error)
    if (group.viewers.size > 0) return
    group.stop()
    this.#viewerGroups.delete(account)
    if (this.#viewerGroups.size === 0) for (const end of this.#watches.splice(0)) end()
  }

  #topologyChanged(): void {
    this.#gathering ??= setTimeout(() => {
      this.#gathering = null
      for (const [listener, viewers] of Map.groupBy(
        this.#viewers(),
        ({ caller }) => caller.listener,
      )) {
        const event = namedEvent('topology', this.#topology(listener))
        for (const viewer of viewers)
          if (this.#may(viewer, 'getTopology')) viewer.send('topology', event)
      }
    }, GATHER_MS).unref()
  }

  #usersChanged(): void {
    for (const group of this.#viewerGroups.values()) group.forget()
    for (const viewer of this.#viewers()) {
      if (viewer.caller.account.isGone) this.#remove(viewer, 'NOAUTH The login is no longer valid')
      else if (!this.#may(viewer, 'watchCluster'))
        this.#remove(viewer, 'NOPERM The user may no longer see the overview')
    }
  }
}
