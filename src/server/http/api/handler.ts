// The type of a function that answers an operation.

import type * as z from 'zod'
import type { OPERATIONS, Result } from '../../../api/operations.ts'
import type { OperationId } from '../../../api/routes.ts'
import type { StreamOperation } from '../streams.ts'
import type { Commands } from './commands.ts'

/** The operations that have a handler. The others are event streams, or are answered without loading the API. */
export type HandledId = Exclude<OperationId, StreamOperation | 'watchCluster' | 'getTopology'>

type Checked<Id extends OperationId, Part extends string> =
  (typeof OPERATIONS)[Id] extends Record<Part, infer S> ? z.output<S> : undefined

/** A request that fits its schemas, and whose user has the rights of rights.ts. */
export type ApiCall<Id extends OperationId> = {
  readonly commands: Commands
  readonly params: Checked<Id, 'params'>
  readonly query: Checked<Id, 'query'>
  readonly body: Checked<Id, 'body'>
}

/** A handler rejects with one of the errors in faults.ts. */
export type Handlers = { readonly [Id in HandledId]: (call: ApiCall<Id>) => Promise<Result<Id>> }
