// Stands for the network between programs and a server, in which an address can move and connections can go silent.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export type Switchboard = Awaited<ReturnType<typeof startSwitchboard>>

export async function startSwitchboard(first: number) {
  const sockets = new Set<Socket>()
  const silent = new WeakSet<Socket>()
  let port = first

  function carry(from: Socket, to: Socket): void {
    sockets.add(from)
    from.on('data', bytes => silent.has(from) || to.write(bytes))
    from.on('end', () => silent.has(from) || to.end())
    from.on('error', () => silent.has(from) || to.destroy())
    from.on('close', () => sockets.delete(from))
  }

  // A half-open socket does not answer the end of a silent connection with its own.
  const options = { noDelay: true, allowHalfOpen: true }
  const server = createServer(options, caller => {
    const callee = connect({ ...options, port, host: '127.0.0.1' })
    carry(caller, callee)
    carry(callee, caller)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  /** New connections go to `next`, and the existing ones stay where they are. */
  function pointAt(next: number): void {
    port = next
  }

  /** The existing connections lose everything from now on, even that one side has closed. New connections work. */
  function silence(): void {
    for (const socket of sockets) silent.add(socket)
  }

  /** Closes the existing connections. */
  function cut(): void {
    for (const socket of sockets) socket.destroy()
  }

  function stop(): void {
    server.close()
    cut()
  }

  const own = (server.address() as AddressInfo).port
  return { port: own, pointAt, silence, cut, stop, [Symbol.dispose]: stop }
}
