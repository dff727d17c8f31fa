// Calls of `slotcast ctl` to one node.

import { OperationalError } from '../../base/errors.ts'
import { unreachableText } from '../../base/listener.ts'
import { ClusterServiceService } from '../../gen/slotcast/v1/cluster_service.ts'
import { CommandServiceService } from '../../gen/slotcast/v1/command_service.ts'
import type { Producer } from '../../gen/slotcast/v1/producer.ts'
import type { Reply } from '../../gen/slotcast/v1/reply.ts'
import type { Topology } from '../../gen/slotcast/v1/topology.ts'
import { STATUS } from '../../grpc/grpc-status.ts'
import type { Access } from '../access-flags.ts'
import { CallError, ConnectError, Connection } from './connection.ts'
import { safeText } from './output/untrusted.ts'
import { isWaiting, mayPass, patiently, startWaiting } from './patience.ts'

export const CALL_MS = 5_000
const REDIRECTS_MAX = 5

/** Advice for the user, by the code of an error reply. */
const HINTS: ReadonlyMap<string | undefined, string> = new Map([
  // A node that has lost its data does not know the others either.
  ['LOADING', ' (ask another node, with --address)'],
  ['NOAUTH', ' (log in with --password-file and --user, or with SLOTCAST_PASSWORD)'],
])

/** For all calls of this process. */
let access: Access = {}
/** The addresses that the user has given. All others come from nodes. Null: unknown. */
let seeds: readonly string[] | null = null
const connections = new Map<string, Connection>()

/** Makes all calls from now on connect with `given`. */
export function useAccess(given: Access, addresses: readonly string[] | null = null): void {
  seeds = addresses
  access = given
}

/**
 * Does `useAccess`, and chooses the node to ask.
 *
 * @param waitMs how long this and all later calls wait for a cluster that starts; null: they do not
 * @returns the first of `addresses` whose node is in a cluster, else the first whose node answers
 * @throws OperationalError if there are several, and none answers
 */
export async function connectAs(
  given: Access,
  addresses: readonly string[],
  waitMs: number | null = null,
): Promise<string> {
  useAccess(given, addresses)
  if (waitMs !== null) startWaiting(waitMs)
  return patiently(() => chooseAmong(addresses))
}

/** Chooses the node to ask anew, among the addresses that the user has given. */
export function chooseAgain(address: string): Promise<string> {
  return chooseAmong(seeds ?? [address])
}

async function chooseAmong(addresses: readonly string[]): Promise<string> {
  if (addresses.length === 1) return addresses[0] as string
  const errors: unknown[] = []
  const faults: string[] = []
  let unready: string | undefined
  for (const address of addresses) {
    try {
      if ((await askTopology(address, CALL_MS)).shards.length > 0) return address
      unready ??= address
    } catch (error) {
      if (codeOf(error) === STATUS.PERMISSION_DENIED) return address
      errors.push(error)
      faults.push(asOperational(address, error).message)
    }
  }
  if (unready !== undefined) return unready
  const text = ['no address works:', ...faults].join('\n  ')
  throw new OperationalError('PEER', text, new AggregateError(errors))
}

export async function executeAt(
  address: string,
  args: readonly (string | Uint8Array)[],
  producer?: Producer,
): Promise<Reply> {
  const argv = args.map(word => Buffer.from(word))
  const response = await call(address, CommandServiceService.execute, { argv, producer }, CALL_MS)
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

/** @param address host:port. @throws CallError, or OperationalError as `Connection` */
export async function call<Q, R>(
  address: string,
  method: Method<Q, R>,
  request: NoInfer<Q>,
  timeoutMs: number,
): Promise<R> {
  let connection = connections.get(address)
  if (connection === undefined || connection.isClosed) {
    connection = new Connection(address, access)
    connections.set(address, connection)
  }
  const bytes = await connection.call(method.path, method.requestSerialize(request), timeoutMs)
  return method.responseDeserialize(bytes)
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
      const moved = /^(?:MOVED|ASK) \d+ (\S+)$/.exec((error as Error).message)?.[1]
      if (moved === undefined || hop === REDIRECTS_MAX) throw error
      at = moved
    }
  }
}

/** The status of a failed call, also as the cause of an OperationalError. Other errors count as UNAVAILABLE. */
export function codeOf(error: unknown): number {
  const failure = error instanceof OperationalError ? error.cause : error
  return failure instanceof CallError ? failure.code : STATUS.UNAVAILABLE
}

/** Whether a node lacks the call, or refuses it to this user. */
export function isNotServed(error: unknown): boolean {
  return codeOf(error) === STATUS.UNIMPLEMENTED || codeOf(error) === STATUS.PERMISSION_DENIED
}

/** Why a call failed, for a terminal. */
export function reasonOf(error: unknown): string {
  if (codeOf(error) === STATUS.UNIMPLEMENTED)
    return 'this port speaks gRPC, but it is not a Slotcast node'
  return safeText((error as Error).message)
}

export function asOperational(address: string, error: unknown): OperationalError {
  if (error instanceof OperationalError) return error
  const reason = reasonOf(error)
  if (error instanceof ConnectError) {
    const isAdvertised = seeds?.includes(error.address) === false
    const text = isAdvertised
      ? unreachableText(error.address, reason)
      : `${error.address}: ${reason}`
    return new OperationalError('PEER', safeText(text), error)
  }
  const hint = isWaiting() && mayPass(error) ? '' : (HINTS.get(reason.split(' ')[0]) ?? '')
  return new OperationalError('PEER', `${address}: ${reason}${hint}`, error)
}
