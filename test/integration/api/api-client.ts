// A client of the JSON API for tests. It checks every response against the schema of its operation.

import assert from 'node:assert/strict'
import { addressOf } from '../../../src/api/address.ts'
import {
  type Body,
  OPERATIONS,
  type Operation,
  type Params,
  type Query,
  type Result,
} from '../../../src/api/operations.ts'
import { type OperationId, ROUTES } from '../../../src/api/routes.ts'
import { Failure } from '../../../src/api/schemas/common.ts'
import { until } from '../../support/until.ts'

export const WAIT_MS = 60_000

export type Input<Id extends OperationId> = {
  readonly params?: Params<Id>
  readonly query?: Query<Id>
  readonly body?: Body<Id>
}

export type Answer = { readonly status: number; readonly headers: Headers; readonly json: unknown }

/** The operations that have succeeded in this process. */
export const succeeded = new Set<OperationId>()

export class ApiClient {
  readonly #port: number
  readonly #user: string | null

  /** @param user its password is its name; null: no login */
  constructor(port: number, user: string | null) {
    this.#port = port
    this.#user = user
  }

  /** One request. An event stream is closed at once. */
  async send<Id extends OperationId>(id: Id, input: Input<Id> = {}): Promise<Answer> {
    const response = await this.#fetch(id, input)
    const { status, headers } = response
    const operation: Operation = OPERATIONS[id]
    if (response.ok) {
      assert.equal(status, operation.status ?? 200, id)
      succeeded.add(id)
    }
    if (response.ok && 'events' in operation) {
      await response.body?.cancel()
      return { status, headers, json: null }
    }
    const json: unknown = await response.json()
    const schema = response.ok && 'response' in operation ? operation.response : Failure
    // A field that the schema lacks is dropped by it, and fails here too.
    assert.deepEqual(schema.parse(json), json, id)
    return { status, headers, json }
  }

  /** The result of a request that must succeed. A read is repeated while a busy machine makes nodes seem absent. */
  async ask<Id extends OperationId>(id: Id, input: Input<Id> = {}): Promise<Result<Id>> {
    let answer = await this.send(id, input)
    const isWhole = async (): Promise<boolean> => {
      const { missing = [] } = answer.json as { missing?: string[] }
      if (answer.status !== 503 && missing.length === 0) return true
      answer = await this.send(id, input)
      return false
    }
    if (ROUTES[id].method === 'GET') await until(isWhole, `a whole answer to ${id}`, WAIT_MS)
    assert.ok(answer.status < 300, `${id}: ${answer.status} ${JSON.stringify(answer.json)}`)
    return answer.json as Result<Id>
  }

  /** The status and the error of a request, as one text. */
  async refusal<Id extends OperationId>(id: Id, input: Input<Id> = {}): Promise<string> {
    const { status, json } = await this.send(id, input)
    return `${status} ${(json as { error?: string } | null)?.error}`
  }

  async follow<Id extends OperationId>(id: Id, input: Input<Id> = {}): Promise<Followed> {
    const abort = new AbortController()
    const response = await this.#fetch(id, input, abort.signal)
    assert.equal(response.status, 200, id)
    succeeded.add(id)
    return new Followed(OPERATIONS[id], response, abort)
  }

  #fetch<Id extends OperationId>(id: Id, input: Input<Id>, signal: AbortSignal | null = null) {
    const { params = {} as Params<Id>, query, body } = input
    const login = `Basic ${btoa(`${this.#user}:${this.#user}`)}`
    return fetch(`http://127.0.0.1:${this.#port}${addressOf(id, params, query)}`, {
      method: ROUTES[id].method,
      headers: this.#user === null ? {} : { authorization: login },
      body: body === undefined ? null : JSON.stringify(body),
      redirect: 'manual',
      signal,
    })
  }
}

/** An event stream, read as it comes. */
export class Followed {
  isOver = false
  readonly #events: { readonly name: string; readonly data: unknown }[] = []
  readonly #operation: Operation
  readonly #abort: AbortController

  constructor(operation: Operation, response: Response, abort: AbortController) {
    this.#operation = operation
    this.#abort = abort
    void this.#read(response)
      .catch(() => {})
      .then(() => (this.isOver = true))
  }

  /** The data of the events with this name so far. */
  of<T>(name: string): T[] {
    assert.ok('events' in this.#operation)
    const schema = this.#operation.events[name]
    assert.ok(schema !== undefined)
    return this.#events
      .filter(event => event.name === name)
      .map(({ data }) => schema.parse(data) as T)
  }

  close(): void {
    this.#abort.abort()
  }

  async #read({ body }: Response): Promise<void> {
    let text = ''
    for await (const part of body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const blocks = (text + part).split('\n\n')
      text = blocks.pop() ?? ''
      for (const block of blocks) {
        const data = /^data: (.*)/m.exec(block)?.[1]
        const name = /^event: (.*)/m.exec(block)?.[1] ?? 'message'
        if (data !== undefined) this.#events.push({ name, data: JSON.parse(data) })
      }
    }
  }
}
