// One line of CLIENT LIST. Fields about buffers that only Redis has are 0.

import { DEFAULT_USER } from '../acl/users.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { Session } from '../sessions/session.ts'

/** For code that describes the clients of this node. */
export type ClientsContext = Pick<BrokerContext, 'ports' | 'sessions' | 'pause'>

function flagsOf(context: ClientsContext, session: Session): string {
  let flags = ''
  if (session.isMonitor) flags += 'O'
  if (session.subscribed) flags += 'P'
  if (session.transaction !== null) flags += 'x'
  if (isBlocked(context, session)) flags += 'b'
  if (session.tracker !== null) flags += 't'
  if (session.tracker?.isRedirectBroken) flags += 'R'
  if (session.tracker?.isBroadcast) flags += 'B'
  if (session.readonly) flags += 'r'
  if (session.noEvict) flags += 'e'
  if (session.noTouch) flags += 'T'
  if (session.closing !== null) flags += 'c'
  return flags === '' ? 'N' : flags
}

/** Bytes in the server's buffers for one client: received and incomplete, and not yet sent. */
function waitingBytes(session: Session): { readonly input: number; readonly output: number } {
  return session.client.buffers?.() ?? { input: 0, output: 0 }
}

/** Bytes in the servers' buffers for all clients. */
export function clientBytes(context: ClientsContext): number {
  let bytes = 0
  for (const session of context.sessions.values()) {
    const { input, output } = waitingBytes(session)
    bytes += input + output
  }
  return bytes
}

/** Whether a command of the session waits for data, for other clients, or for the end of CLIENT PAUSE. */
export function isBlocked(context: ClientsContext, session: Session): boolean {
  return session.blocked.size > 0 || context.pause.has(session)
}

function protocolOf({ server, via }: Session['options']): string {
  if (via !== undefined) return 'forwarded'
  return server === 'admin' ? 'http' : server
}

export function clientLine(context: ClientsContext, session: Session): string {
  const { subscriptions, options } = session
  const now = context.ports.clock.monotonic()
  const { input, output } = waitingBytes(session)
  const seconds = (since: number) => Math.max(0, Math.floor((now - since) / 1000))
  return [
    `id=${session.id}`,
    `addr=${session.address}`,
    `laddr=${options.localAddress}`,
    'fd=-1',
    `name=${session.name}`,
    `age=${seconds(session.connectedAt)}`,
    `idle=${seconds(session.lastAt)}`,
    `flags=${flagsOf(context, session)}`,
    `db=${session.database} sub=${subscriptions?.channels.size ?? 0} psub=${subscriptions?.patterns.size ?? 0} ssub=${subscriptions?.shardChannels.size ?? 0}`,
    `multi=${session.transaction?.steps.length ?? -1} watch=${session.watch?.count ?? 0}`,
    `qbuf=${input} qbuf-free=0 argv-mem=0 multi-mem=${session.transaction?.bytes ?? 0}`,
    `rbs=0 rbp=0 obl=${output} oll=0 omem=${output} omem-shared=0 omem-unshared=0 tot-mem=${input + output} events=r`,
    `cmd=${session.lastCommand}`,
    `user=${session.account.user?.name ?? DEFAULT_USER} redir=${session.tracker?.options.redirect ?? -1}`,
    `resp=${session.protocol}`,
    `lib-name=${session.libName}`,
    `lib-ver=${session.libVersion}`,
    'io-thread=0',
    `tot-net-in=${session.bytesIn}`,
    `tot-net-out=${session.bytesOut}`,
    `tot-cmds=${session.commandCount}`,
    'read-events=0 avg-pipeline-len-sum=0 avg-pipeline-len-cnt=0',
    // Some Redis clients refuse a field that they do not know in their own line.
    ...(options.server === 'resp' ? [] : [`protocol=${protocolOf(options)}`]),
  ].join(' ')
}
