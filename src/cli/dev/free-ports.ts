// Reserves ports of 127.0.0.1 for a local cluster, so that clusters of several processes never share one.

import { createServer, type Server } from 'node:net'

/** A node uses the base + 0, 100, ..., 400 and its own number. */
const OFFSETS = [0, 100, 200, 300, 400]
const PORTS_PER_BLOCK = 500
/** All blocks lie below the ports that the system gives to outgoing connections (32,768 and up). */
const FIRST_BLOCK = 12_000
const BLOCKS = 40
/** When every block has a cluster, further small clusters fit between its ports. */
const SHIFTS = [0, 10, 20, 30, 40]
/** Listening on this port above a base reserves it. No node uses it. */
const MARK = 450

export type PortReservation = {
  /** For `slotcast dev --port-base`. */
  readonly base: number
  /** The end of this process does the same. */
  release(): void
}

export async function reservePorts(nodes: number): Promise<PortReservation> {
  const first = Math.floor(Math.random() * BLOCKS)
  for (const shift of SHIFTS) {
    for (let i = 0; i < BLOCKS; i += 1) {
      const base = FIRST_BLOCK + ((first + i) % BLOCKS) * PORTS_PER_BLOCK + shift
      const mark = await listenAt(base + MARK)
      if (mark === undefined) continue
      const ports = OFFSETS.flatMap(offset =>
        Array.from({ length: nodes }, (_, node) => base + offset + node + 1),
      )
      const free = await Promise.all(ports.map(isFree))
      if (free.every(Boolean)) return { base, release: () => void mark.close() }
      mark.close()
    }
  }
  const last = FIRST_BLOCK + BLOCKS * PORTS_PER_BLOCK
  throw new Error(`no ports from ${FIRST_BLOCK} to ${last} are free for another cluster`)
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenAt(port)
  if (server === undefined) return false
  await new Promise(resolve => server.close(resolve))
  return true
}

/** A server that does not keep the process alive, or undefined if the port is in use. */
export function listenAt(port: number): Promise<Server | undefined> {
  return new Promise(resolve => {
    const server = createServer(socket => socket.destroy())
    server.once('error', () => resolve(undefined))
    // Without `exclusive`, the workers of node:cluster would share the port.
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server.unref()))
  })
}
