// Stands for the address by which programs find their server, when that changes.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export async function startForwarder(first: number) {
  const sockets = new Set<Socket>()
  let port = first
  const server = createServer({ noDelay: true }, client => {
    const upstream = connect({ port, host: '127.0.0.1', noDelay: true })
    client.on('error', () => upstream.destroy()).pipe(upstream)
    upstream.on('error', () => client.destroy()).pipe(client)
    sockets.add(client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const pointAt = (next: number): void => {
    port = next
    for (const socket of sockets) socket.destroy()
  }
  return { pointAt, port: (server.unref().address() as AddressInfo).port }
}
