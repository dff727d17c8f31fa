// Runs the handler of a request. If it throws, the response is 500, or is cut off if it has begun.

import type { ServerResponse } from 'node:http'
import type { Faults } from '../../base/faults.ts'
import { internalError } from '../../machine/replies/reply.ts'

export function guarded(faults: Faults, response: ServerResponse, work: () => void): void {
  try {
    work()
  } catch (error) {
    faults.survive(error, 'a request over HTTP')
    if (response.headersSent) {
      response.destroy()
      return
    }
    response.writeHead(500, { 'content-type': 'application/json; charset=utf-8' })
    response.end(`${JSON.stringify({ error: internalError.text })}\n`)
  }
}
