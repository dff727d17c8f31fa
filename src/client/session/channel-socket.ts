// Finds the socket of a channel of grpc-js, which reports only complete messages and never closes a socket by force.
//
// Node.js announces each new socket on a diagnostics channel, and gRPC's channelz service tells which ports a channel
// is connected by. Sockets are collected only while a channel connects.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import { type Client, getChannelzHandlers } from '@grpc/grpc-js'

const NEW_SOCKETS = 'net.client.socket'

const candidates = new Set<Socket>()
let connecting = 0

function collect(message: unknown): void {
  const { socket } = message as { socket: Socket }
  candidates.add(socket)
  socket.once('close', () => candidates.delete(socket))
}

/**
 * Connects `client`.
 *
 * @param connected not called if the client is closed first. Null: the socket was not found
 */
export function connectChannel(client: Client, connected: (socket: Socket | null) => void): void {
  if (connecting === 0) subscribe(NEW_SOCKETS, collect)
  connecting += 1
  const settle = (isReady: boolean): void => {
    const socket = isReady ? takeSocket(client) : null
    connecting -= 1
    if (connecting === 0) {
      unsubscribe(NEW_SOCKETS, collect)
      candidates.clear()
    }
    if (isReady) connected(socket)
  }
  // A channel is ready just before channelz lists its connection.
  client.waitForReady(Number.POSITIVE_INFINITY, error => queueMicrotask(() => settle(!error)))
}

function takeSocket(client: Client): Socket | null {
  const { local, remote } = portsOf(client)
  const [socket, other] = [...candidates].filter(
    each => each.readyState === 'open' && each.localPort === local && each.remotePort === remote,
  )
  if (local === undefined || socket === undefined || other !== undefined) return null
  candidates.delete(socket)
  return socket
}

/** The two ports of a client's connection. Both are undefined if it is gone already. */
function portsOf(client: Client): Partial<Record<'local' | 'remote', number | undefined>> {
  const { GetChannel, GetSubchannel, GetSocket } = getChannelzHandlers()
  try {
    const { id } = client.getChannel().getChannelzRef()
    const subchannels = ask(GetChannel, { channel_id: id })?.channel?.subchannel_ref ?? []
    const [ref] = subchannels.flatMap(
      ({ subchannel_id }) => ask(GetSubchannel, { subchannel_id })?.subchannel?.socket_ref ?? [],
    )
    const { local, remote } = ask(GetSocket, { socket_id: ref?.socket_id })?.socket ?? {}
    return { local: local?.tcpip_address?.port, remote: remote?.tcpip_address?.port }
  } catch {
    return {}
  }
}

/** Calls a handler of channelz, which answers at once. */
function ask<A>(
  handler: (call: never, answered: (error: unknown, answer?: A | null) => void) => void,
  request: object,
): A | null {
  let found: A | null = null
  handler({ request } as never, (_error, answer) => {
    found = answer ?? null
  })
  return found
}
