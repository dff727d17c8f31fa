// ClusterService: the map, once or as it changes.

import { noLogin } from '../../broker/refusals.ts'
import type {
  GetTopologyRequest,
  GetTopologyResponse,
  WatchTopologyRequest,
  WatchTopologyResponse,
} from '../../gen/slotcast/v1/cluster_service.ts'
import type { BrokerPort } from '../broker-port.ts'
import { oneRequest, type ServerCall } from './call.ts'
import { MapThrottle } from './map-throttle.ts'
import { statusOf } from './status.ts'
import { topology } from './topology.ts'

/** The command that shows the same. Users who may run it may see the map. */
const MAP_COMMAND = ['CLUSTER', 'SHARDS']

export class ClusterHandlers {
  readonly #broker: BrokerPort
  readonly #self: string
  readonly #watching = new Set<ServerCall<WatchTopologyRequest, WatchTopologyResponse>>()

  constructor(broker: BrokerPort, self: string) {
    this.#broker = broker
    this.#self = self
  }

  readonly getTopology = oneRequest<GetTopologyRequest, GetTopologyResponse>(call => {
    if (this.#mayAsk(call, true))
      call.answer({ topology: topology(this.#broker, call.listener, this.#self) })
  })

  /**
   * Whether the client may see the map. If not, its call has ended.
   *
   * @param isFirst the call begins: it counts among the commands of the user
   */
  #mayAsk(
    call: Pick<ServerCall<unknown, unknown>, 'account' | 'address' | 'end'>,
    isFirst: boolean,
  ): boolean {
    const { account, address } = call
    const { access } = this.#broker
    const refusal =
      (isFirst ? access.exceeds(account, MAP_COMMAND) : null) ??
      access.refusal(account, MAP_COMMAND, `addr=${address}`)
    if (refusal !== null) call.end(statusOf(refusal, null))
    return refusal === null
  }

  /**
   * Sends the map at once and after each change. A client that does not read for a while gets only the newest map. A
   * change of users may end the watch.
   */
  readonly watchTopology = oneRequest<WatchTopologyRequest, WatchTopologyResponse>(call => {
    let full = false
    let stale = false
    const sendMap = (): void => {
      stale = full
      if (full) return
      try {
        full = !call.write({ topology: topology(this.#broker, call.listener, this.#self) })
      } catch (error) {
        call.failOnBug(error)
      }
    }
    if (!this.#mayAsk(call, true)) return
    const throttle = new MapThrottle(() => this.#broker.map().epoch, sendMap)
    const unwatch = this.#broker.watchTopology(() => throttle.changed())
    const unwatchUsers = this.#broker.watchUsers(() => {
      if (call.account.isGone) call.end(statusOf(noLogin, null))
      else this.#mayAsk(call, false)
    })
    this.#watching.add(call)
    call.on('drain', () => {
      full = false
      if (stale) sendMap()
    })
    call.on('close', () => {
      unwatch()
      throttle.stop()
      unwatchUsers()
      this.#watching.delete(call)
    })
    sendMap()
  })

  /** Ends all watches, which would keep a closing server open. */
  endWatches(): void {
    for (const call of this.#watching) call.end()
  }
}
