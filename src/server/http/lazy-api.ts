// Loads the JSON API at its first request, so that a node that nobody asks starts as fast and stays as small.

import type { Api, ApiOptions } from './api/api.ts'
import type { AuthenticatedRequest } from './authenticated-request.ts'
import { guarded } from './guarded.ts'
import type { Match } from './router.ts'

export class LazyApi {
  readonly #options: ApiOptions
  #loaded: Promise<Api> | null = null

  constructor(options: ApiOptions) {
    this.#options = options
  }

  serve(visit: AuthenticatedRequest, match: Match): void {
    const { response } = visit
    const { faults } = this.#options.broker
    this.#loaded ??= import('./api/api.ts').then(({ Api }) => new Api(this.#options))
    this.#loaded
      .then(api => (response.closed ? undefined : api.serve(visit, match)))
      .catch(error =>
        guarded(faults, response, () => {
          throw error
        }),
      )
  }

  /** Ends all event streams. */
  end(): void {
    this.#loaded?.then(
      api => api.end(),
      () => {},
    )
  }
}
