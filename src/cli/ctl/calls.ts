// Calls of `slotcast ctl` to one node.

import { Client, credentials, type ServiceError } from '@grpc/grpc-js'
import { OperationalError } from '../../base/errors.ts'
import { credentialsOf } from '../../client/credentials.ts'
import { probePort } from '../../client/routes/port-probe.ts'
import { reasonOf } from '../../client/routes/seed-survey.ts'
import { parseAddress } from '../../config/values.ts'
import { ClusterServiceService } from '../../gen/slotcast/v1/cluster_service.ts'
import { CommandServiceService } from '../../gen/slotcast/v1/command_service.ts'
import type { Reply } from '../../gen/slotcast/v1/reply.ts'
import type { Topology } from '../../gen/slotcast/v1/topology.ts'
import { type Access, type AccessFlags, accessOf } from '../access-flags.ts'

export const CALL_MS = 5_000
/** Timeout for a node that accepts a connection and does not answer. */
export const PROBE_MS = 1_000
const REDIRECTS_MAX = 5

/** For all calls of this process. */
let access: Access = {}

/** Makes all calls from now on connect as `flags` say. @throws OperationalError as `accessOf` */
export function connectAs(flags: AccessFlags): void {
  access = accessOf(flags)
}

export async function executeAt(address: string, args: readonly string[]): Promise<Reply> {
  const argv = args.map(word => Buffer.from(word))
  const response = await call(
    address,
    CommandServiceService.execute,
    { argv, producer: undefined },
    CALL_MS,
  )
  return response.reply ?? { kind: undefined }
}

export async function topologyOf(address: string): Promise<Topology> {
  try {
    return await askTopology(address, CALL_MS)
  } catch (error) {
    throw asOperational(address, error)
  }
}

export async function askTopology(address: string, timeoutMs: number): Promise<Topology> {
  const { getTopology } = ClusterServiceService
  const response = await call(address, getTopology, {}, timeoutMs)
  if (response.topology === undefined) throw new OperationalError('PEER', 'an answer without a map')
  return response.topology
}

export type Method<Q, R> = {
  readonly path: string
  readonly requestSerialize: (value: Q) => Buffer
  readonly responseDeserialize: (bytes: Buffer) => R
}

/** One call, on a connection of its own. @throws ServiceError, or Error if no node is there */
export async function call<Q, R>(
  address: string,
  method: Method<Q, R>,
  request: NoInfer<Q>,
  timeoutMs: number,
): Promise<R> {
  const parsed = parseAddress(address)
  if (parsed instanceof Error) throw new OperationalError('CONFIG', `--address ${parsed.message}`)
  if (access.tls === undefined) {
    const { speaks, text } = await probePort(address, PROBE_MS)
    if (speaks !== 'grpc') throw new Error(speaks === 'tls' ? `${text}; add --tls` : text)
  }
  const secrets = credentialsOf(access) ?? credentials.createInsecure()
  const client = new Client(address, secrets, {
    'grpc.max_receive_message_length': -1,
    'grpc.enable_http_proxy': 0,
  })
  return new Promise<R>((resolve, reject) => {
    client.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      request,
      { deadline: Date.now() + timeoutMs },
      (error, value) => (error === null && value !== undefined ? resolve(value) : reject(error)),
    )
  }).finally(() => client.close())
}

/**
 * Makes a call at `address`, and then at the nodes to which it is redirected.
 *
 * @throws what `ask` throws. The last redirect is thrown after REDIRECTS_MAX of them
 */
export async function redirected<R>(
  address: string,
  ask: (address: string) => Promise<R>,
): Promise<R> {
  for (let hop = 0, at = address; ; hop += 1) {
    try {
      return await ask(at)
    } catch (error) {
      const moved = /^(?:MOVED|ASK) \d+ (\S+)$/.exec((error as ServiceError).details ?? '')?.[1]
      if (moved === undefined || hop === REDIRECTS_MAX) throw error
      at = moved
    }
  }
}

export function asOperational(address: string, error: unknown): OperationalError {
  if (error instanceof OperationalError) return error
  const reason = reasonOf(error as ServiceError)
  // A node that has lost its data does not know the others either.
  const hint = reason.startsWith('LOADING') ? ' (ask another node, with --address)' : ''
  return new OperationalError('PEER', `${address}: ${reason}${hint}`, error)
}
