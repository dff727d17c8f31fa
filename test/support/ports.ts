// TCP ports of 127.0.0.1 that nobody listens on.

import { listenAt, reservePorts } from '../../src/cli/dev/free-ports.ts'

export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1)
  return port
}

/** `count` different ports. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const servers = await Promise.all(Array.from({ length: count }, () => listenAt(0)))
  return Promise.all(
    servers.map(server => {
      const address = server?.address()
      if (server === undefined || typeof address !== 'object' || address === null)
        throw new Error('no free port')
      return new Promise<number>(resolve => server.close(() => resolve(address.port)))
    }),
  )
}

/** Ports for servers that start later. Unlike those of `freePorts`, no outgoing connection can take them meanwhile. */
export async function reservedPorts(count: number): Promise<readonly number[]> {
  const base = await freePortBase(count)
  return Array.from({ length: count }, (_, i) => base + i + 1)
}

/** A base for --port-base with `count` nodes. It is reserved until this process ends. */
export async function freePortBase(count: number): Promise<number> {
  return (await reservePorts(count)).base
}
