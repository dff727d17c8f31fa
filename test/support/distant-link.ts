// A link to a port of this machine that delays all bytes, and carries any number of them.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export type DistantLink = { readonly port: number; close(): void }

export async function openDistantLink(port: number, roundTripMs: number): Promise<DistantLink> {
  const sockets = new Set<Socket>()
  // Timers with one delay fire in the order of their creation.
  const later = (pass: () => void): unknown => setTimeout(pass, roundTripMs / 2)
  const carry = (from: Socket, to: Socket): void => {
    sockets.add(from)
    from.on('error', () => {})
    from.on('data', chunk => later(() => to.write(chunk)))
    from.on('close', () => {
      sockets.delete(from)
      later(() => to.end())
    })
  }
  const server = createServer({ noDelay: true }, client => {
    const node = connect({ port, host: '127.0.0.1', noDelay: true })
    carry(client, node)
    carry(node, client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    close: () => {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}
