// The standard health service (grpc.health.v1). All services of a node have the node's status.

import { status as codes } from '@grpc/grpc-js'
import {
  type HealthCheckRequest,
  type HealthCheckResponse,
  type HealthListRequest,
  type HealthListResponse,
  HealthCheckResponse_ServingStatus as Status,
} from '../../gen/grpc/health/v1/health.ts'
import { oneRequest, type ServerCall } from './call.ts'

export class HealthHandlers {
  /** Full names of the services. The empty name is the node. */
  readonly #names: ReadonlySet<string>
  /** Watches of known names. */
  readonly #watches = new Set<ServerCall<HealthCheckRequest, HealthCheckResponse>>()
  #status: HealthCheckResponse['status'] = Status.NOT_SERVING

  constructor(names: readonly string[]) {
    this.#names = new Set(names)
  }

  setServing(isServing: boolean): void {
    const status = isServing ? Status.SERVING : Status.NOT_SERVING
    if (status === this.#status) return
    this.#status = status
    for (const watch of this.#watches) watch.write({ status })
  }

  readonly handlers = {
    check: oneRequest<HealthCheckRequest, HealthCheckResponse>((call, { service }) => {
      if (this.#names.has(service)) call.answer({ status: this.#status })
      else call.end({ code: codes.NOT_FOUND, details: `unknown service ${service}` })
    }),
    watch: oneRequest<HealthCheckRequest, HealthCheckResponse>((call, { service }) => {
      const isKnown = this.#names.has(service)
      call.write({ status: isKnown ? this.#status : Status.SERVICE_UNKNOWN })
      if (!isKnown) return
      this.#watches.add(call)
      call.on('close', () => this.#watches.delete(call))
    }),
    list: oneRequest<HealthListRequest, HealthListResponse>(call => {
      const status = this.#status
      const statuses = Object.fromEntries([...this.#names].map(name => [name, { status }]))
      call.answer({ statuses })
    }),
  }
}
